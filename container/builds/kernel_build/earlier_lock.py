"""Makes the build of a rerun end with the packages of the earlier job's lock."""

from typing import Any

import indexes
from build_plan import is_repeat, locked_pins, prefix, work, write
from installers import WITHOUT_DATE, Pip, uv_pip
from site_packages import normalize
from tool_output import say


def restore(build: Any) -> None:
    """Replaces the packages that the tool chose itself, as it does for a git branch or a project without its own lock.

    `build` is the Build of __main__.py, after it has run. Raises Failure if a version is no longer available.
    """
    if not is_repeat:
        return
    own = build.own()
    pins = {normalize(pin.split("==")[0].split()[0]): pin for pin in locked_pins}
    is_met = lambda name: own[name].public_pin() == pins[name] if name in own else name in build.provided
    wrong = [pin for name, pin in pins.items() if not is_met(name)]
    if wrong:
        say("Installing the versions of the earlier job: " + ", ".join(wrong))
        args = ["--no-deps", "-r", write(work / "earlier.txt", "\n".join(wrong))]
        if isinstance(build.installer, Pip):
            Pip(args).install()
        else:
            uv_pip(args + indexes.pip_options(), prefix, False, **WITHOUT_DATE)
    is_local = lambda name: own[name].origin.get("url", "").startswith("file:")
    added = [name for name in own if name not in pins and not is_local(name)]
    if added:
        build.warnings.append("The earlier job did not have these packages: %s." % ", ".join(sorted(added)))
