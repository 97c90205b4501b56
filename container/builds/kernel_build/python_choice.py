"""Chooses a Python for which the packages have wheels, unless the code or the user names a version.

A choice ends this program, and build-kernel.sh starts it again on that Python.
cli/mirror/python-choice.ts repeats the rule for `submarine mirror add`.
"""

import contextlib
import os
import re
import sys
from concurrent.futures import ThreadPoolExecutor
from typing import Callable, Generator

from build_plan import START_AGAIN, UV, as_of, is_locked, is_repeat, main_file, pack, prefix, project, read, work, write
from installers import constraint_options
from requirements import allows, applies, is_newer, name_of
from resolutions import NoAnswer, look_up, resolve
from site_packages import normalize
from tool_output import NETWORK_ERROR, Failure, run, say

CHANGE_PYTHON = 76
# Since 3.8, Python has a release each October (PEP 602).
RELEASE_MONTHS = {6: (2016, 12), 7: (2018, 6), **{minor: (2011 + minor, 10) for minor in range(8, 40)}}

current = sys.version_info[1]
# The lines are the request, the chosen version, the reason, and the versions that the build has left.
choice_file = work / "python-choice"
_, chosen, reason, *left = read(choice_file).splitlines() if choice_file.exists() else ["", "", ""]


def find_candidates() -> "list[int]":
    """Returns the minor versions to choose from, best first."""
    in_conda = re.findall(r"(?m)(?:^|:)python *([=<>~!\d].*)", os.environ.get("KERNEL_CONDA", ""))
    request = ",".join(filter(None, [os.environ.get("KERNEL_PYTHON")] + in_conda))
    is_fixed = re.search(r"(^|,)=*\w", request) or pack or project.get("isOnPack") or is_repeat
    # The users of an environment rely on its image's packages.
    if is_fixed or (prefix.name != "project" and not as_of) or not os.path.exists(UV):
        return []
    first = int(left[0]) if left else current
    older = range(first - 1, 6 if is_locked else 5, -1)
    minors = [first] + [minor for minor in older if not request or allows(request, "3.%d.99" % minor)]
    if not as_of:
        return minors
    # Packages and their users take about a year to adopt a version.
    year, month = int(as_of[:4]), int(as_of[5:7])
    usual = [minor for minor in minors if RELEASE_MONTHS[minor] < (year - 1, month)]
    recent = [minor for minor in minors[::-1] if minor not in usual and RELEASE_MONTHS[minor] <= (year, month)]
    return usual + recent or minors[-1:]


candidates = find_candidates()


def switch(minor: int, why: str) -> None:
    say("Changing to Python 3.%d, %s" % (minor, why))
    # A mirror may have supplied an older version than the chosen one.
    lines = [os.environ["KERNEL_REQUEST"], "3.%d" % minor, why, *left, str(current), *chosen.split(".")[1:]]
    write(choice_file, "\n".join(lines) + "\n")
    sys.exit(CHANGE_PYTHON)


def follow_date() -> None:
    if candidates and not reason and candidates[0] != current:
        switch(candidates[0], "to match " + as_of[:10])


@contextlib.contextmanager
def asking_uv() -> Generator[None, None, None]:
    """The installer reports bad requirements itself, and pip can read some that uv cannot."""
    try:
        yield
    except NoAnswer as failure:
        if failure.find(NETWORK_ERROR):
            raise


class PythonChoice:
    """Each check returns if this Python stays. A gap is a package that has wheels only for other candidates."""

    def __init__(self, is_inherited: bool) -> None:
        # The earlier build that chose this Python may be of other code.
        self.is_inherited = is_inherited and bool(reason)
        # The arguments of `uv pip install`, unless there is a lock.
        self.args = []
        self.has_failed = False

    def _is_open(self):
        return len(candidates) > 1 and "UV_OFFLINE" not in os.environ

    def check_start(self, args: "list[str]") -> None:
        self.args = args
        with asking_uv():
            self._confirm(lambda minor: self._direct_gaps(minor) == set() and self._all_gaps(minor) == set())
        if as_of:
            self.check_direct()

    def check_direct(self) -> None:
        """Checks only the direct requirements. That also works if the setup.py of one fails on this Python."""
        with asking_uv():
            if self._is_open() and self.args and self._direct_gaps(current):
                self._improve(self._direct_gaps(current), self._direct_gaps)

    def check_pins(self, wanted: "dict[str, str]", installed: "dict[str, str]") -> None:
        """Checks the resolved packages. `installed` has the pins of the earlier build."""
        if not self._is_open():
            return
        if is_locked:
            gaps_of = lock_gaps(set(wanted))
            self._confirm(lambda minor: gaps_of(minor) <= gaps_of(current))
            return self._improve(gaps_of(current), gaps_of)
        known = set() if self.has_failed else set(installed.values())
        with asking_uv():
            self._improve(self._gaps(look_up(set(index_pins(wanted)) - known)), self._all_gaps)

    def check_failure(self, wanted: "dict[str, str]", error: str = "") -> None:
        """Looks for another Python after a failure. `wanted` is empty if the packages could not be resolved."""
        if not self._is_open():
            return
        self.has_failed = True
        if error:
            say("With Python 3.%d: %s" % (current, error))
        say("Checking whether the packages need another Python")
        with asking_uv():
            if wanted or is_locked:
                return self.check_pins(wanted or exported_pins(), {})
            self._confirm(lambda minor: True)
            self._improve(self._direct_gaps(current), self._direct_gaps)
            if self._direct_gaps(current) is not None:
                self._improve(self._all_gaps(current), self._all_gaps)

    def check_limits(self, limits: "list[str]") -> None:
        """Looks for a Python that has wheels for `limits[0]`, which this one lacks, and a solution within the limits."""
        for minor in candidates if self._is_open() and self.args else []:
            if str(minor) not in left and has_wheel(limits[0], minor):
                with asking_uv():
                    if resolve(self.args + constraint_options("fit", limits), minor=minor) is not None:
                        switch(minor, "because Python 3.%d has no wheels for %s" % (current, limits[0]))
                return

    def _confirm(self, fits):
        """Drops an inherited choice if the best or the next better version fits now."""
        better = candidates[: candidates.index(current)] if self.is_inherited and current in candidates else []
        if self._is_open() and any(map(fits, better[-1:] + better[:1])):
            sys.exit(START_AGAIN)

    def _improve(self, gaps, gaps_of):
        """Switches to the best version with the fewest gaps. None stands for requirements without a solution."""
        best, fewest = current, gaps
        # A version that was left only because of the date gets one more chance.
        tried = left[1:] if left and int(left[0]) != candidates[0] else left
        for minor in candidates:
            if fewest != set() and minor != current and str(minor) not in tried + [chosen[2:]]:
                found = gaps_of(minor)
                if found is not None and (fewest is None or len(found) < len(fewest)):
                    best, fewest = minor, found
        if best != current:
            names = ", ".join(sorted(gaps - fewest)[:3]) if gaps else "some of the required versions"
            switch(best, "because Python 3.%d has no wheels for %s" % (current, names))

    def _direct_gaps(self, minor):
        releases = resolve(self.args, "--no-deps", minor=minor)
        if releases is None:
            return None
        # uv takes an older release if that of the day has no file for this Python.
        older = resolve(self.args, "--no-deps", minor=minor - 1) if as_of and minor - 1 in candidates else None
        return self._gaps(releases) | {
            "%s==%s" % (name, one.version)
            for name, one in (older or {}).items()
            if name in releases and is_newer(one.version, releases[name].version)
        }

    def _all_gaps(self, minor):
        releases = resolve(self.args, minor=minor)
        return None if releases is None else self._gaps(releases)

    def _gaps(self, releases):
        pins = {name: "%s==%s" % (name, one.version) for name, one in releases.items() if not one.has_wheel}

        def is_gap(pin):
            name = pin.split("==")[0]
            # Current code also uses packages whose last release is old. Those usually compile.
            if not self.has_failed and look_up([name]).get(name) == releases[name]:
                return False
            return any(one.has_wheel for minor in candidates for one in look_up([pin], minor=minor).values())

        with ThreadPoolExecutor(4) as pool:
            return {pin for pin, found in zip(index_pins(pins), pool.map(is_gap, index_pins(pins))) if found}


def has_wheel(requirement: str, minor: int = current) -> bool:
    with asking_uv():
        return any(one.has_wheel for one in look_up([requirement], minor=minor).values())
    return False


def index_pins(pins: "dict[str, str]") -> "list[str]":
    """Returns the pins that `look_up` can find."""
    private = set(map(normalize, project["pinnedToIndex"]))
    return [pin for name, pin in pins.items() if " " not in pin and name not in private]


def exported_pins() -> "dict[str, str]":
    """`uv sync` lists nothing if one package has no file for this Python."""
    options = [arg for arg in project["args"] if arg not in ("--frozen", "--locked")]
    with contextlib.suppress(Failure):
        if project["tool"] == "uv":
            lines = run([UV, "export", "--frozen", "--no-hashes"] + options, True).splitlines()
            return {name_of(line): line for line in lines if applies(line)}
    return {}


def lock_gaps(names: "set[str]") -> "Callable[[int], set[str]]":
    """Returns a function that finds a minor version's gaps in the lock, from the tags of its wheels (PEP 425)."""
    lock = main_file.with_name(project["tool"] + ".lock") if main_file.name == "pyproject.toml" else main_file
    wheel = r"""["'/]([\w.]+)-[^/"'\s]+-([\w.]+)-(\w+)-(?:any|(?:many)?linux[\w.]*%s)\.whl""" % os.uname().machine
    supported = {}
    for name, python, abi in re.findall(wheel, read(lock) if lock.exists() else ""):
        minors = [int(minor or 0) for minor in re.findall(r"(?:cp|py)3(\d*)", python)]
        if minors and (abi == "abi3" or "py3" in python):
            minors = [minor for minor in candidates if minor >= min(minors)]
        supported.setdefault(normalize(name), set()).update(set(minors) & set(candidates))
    return lambda minor: {name for name in names if supported.get(name) and minor not in supported[name]}
