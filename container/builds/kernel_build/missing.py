"""Lists all that a failed build needs from the cluster's mirror, because uv stops at the first missing package."""

import re
from typing import Any

import indexes
from build_plan import as_of, directory, main_file, project, read, work, write
from installers import POETRY, uv_pip
from python_choice import candidates, current
from requirements import name_of
from site_packages import advertised, create_environment
from tool_output import Failure, say

if indexes.is_cluster_mirror:
    from submarine_mirror import cutoff_in, missing_in


def output_of(failure: Failure) -> str:
    """dates.py replaces uv's error with its own."""
    cause = failure.__context__
    return cause.output if isinstance(cause, Failure) and not missing_in(failure.output) else failure.output


def is_miss(failure: Failure) -> bool:
    return indexes.is_cluster_mirror and bool(missing_in(output_of(failure)))


def own_cutoff(failure: Failure) -> str:
    """Returns the time of the project's `exclude-newer`, if any. uv names it only once the mirror has a newer file."""
    files = [directory / "uv.toml", directory / "pyproject.toml", main_file]
    text = "\n".join(read(file) for file in files if file.exists())
    found = re.search(r"""(?m)^exclude-newer *= *["'](2\d{3}-\d\d-\d\d)(T[\d:.]+Z)?["']""", text)
    if found and "exclude-newer-package" not in text:
        return found.group(1) + (found.group(2) or "T23:59:59Z")
    return cutoff_in(failure.output)


def find_missing(args: "list[str]") -> "list[str]":
    """Returns the requirements that the mirror lacks for `uv pip install ARGS`."""
    found = {}
    while len(found) < 500:
        try:
            uv_pip(
                args + ["--dry-run", "--excludes", write(work / "absent.txt", "\n".join(found))], work / "empty", True
            )
            break
        except Failure as failure:
            requirement = missing_in(failure.output)
            if not requirement or name_of(requirement) in found:
                break
            found[name_of(requirement)] = requirement
    return list(found.values())


def build_tools(installer_args: "list[str]") -> "list[str]":
    """Returns the packages that install the project itself (PEP 518 and PEP 660)."""
    if project["tool"] == "poetry":
        return [POETRY]
    pyproject = read(directory / "pyproject.toml") if (directory / "pyproject.toml").exists() else ""
    listed = re.search(r"""(?ms)^\[build-system\].*?^requires *= *\[((?:"[^"]*"|'[^']*'|[^]])*)""", pyproject)
    is_editable = project.get("editable") or any(str(arg).startswith("--editable") for arg in installer_args)
    if not listed or not (is_editable or project["tool"] == "uv"):
        return ["setuptools"] if is_editable else []
    tools = [text for _, text in re.findall(r"""(["'])(.*?)\1""", re.sub(r"#.*", "", listed.group(1)))]
    # uv has its own backend built in.
    return [one for one in tools if name_of(one) != "uv-build"] + ["editables"] * ("hatchling" in map(name_of, tools))


def poetry_pins() -> "list[str]":
    """Reads the lock without Poetry. Older locks have no markers, but a package for Windows has no files for Linux."""
    pins = []
    for entry in read(main_file).split("[[package]]")[1:]:
        fields = dict(reversed(re.findall(r'^(name|version|markers) = "(.*)"', entry, re.M)))
        is_wanted = "\noptional = true" not in entry or "--extras" in " ".join(project["args"])
        if is_wanted and "[package.source]" not in entry and re.search(r'-any\.whl|linux|\.tar\.gz"|\.zip"', entry):
            marker = re.sub(r'extra == "[^"]*"', 'os_name == "posix"', fields.get("markers", "").replace('\\"', '"'))
            pins.append("%s==%s%s" % (fields["name"], fields["version"], marker and ";" + marker))
    return pins


def say_missing(failure: Failure, build: Any) -> None:
    """Prints the lines of `say_missing` in build-kernel.sh. `build` is None if Poetry could not be installed."""
    say("Checking which packages the mirror lacks")
    create_environment(work / "empty", [])
    found = list(filter(None, [missing_in(output_of(failure))]))
    found += [one for tool in build_tools(build.installer.args if build else []) for one in find_missing([tool])]
    with advertised(work / "empty", build.provided.values() if build else []):
        if project["tool"] == "pip":
            found += find_missing(build.installer.args + getattr(build.installer, "added", []) + indexes.pip_options())
        else:
            pins = [pin for pin in build.wanted.values() if " @ " not in pin] if build else poetry_pins()
            found += [one for pin in pins for one in find_missing(["--directory", "/", "--no-deps", pin])]
            found += find_missing(project["with"]) if project["with"] else []
    if any("+" in one for one in found):
        say(
            "PyPI has no versions with a +. To get them from their index, add the project's file: submarine mirror add -f FILE"
        )
    # The mirror may have supplied an older Python than that of the date.
    minor = candidates[0] if as_of and candidates else current
    date = as_of or own_cutoff(failure)
    for requirement in sorted(set(found)):
        say("Needed from the mirror (pip, Python 3.%d%s): %s" % (minor, date and ", as of " + date, requirement))
