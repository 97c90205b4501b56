"""The tools that install a project.

`resolve` returns the pins, by name, that the tool would install into an empty environment. `install` installs them into
the kernel, except for the packages in `without`. `pins` then names their dependencies, unless a lock does. Both
raise Failure.
"""

import atexit
import contextlib
import functools
import importlib.util
import os
import re
import sys
from pathlib import Path
from typing import Generator, Sequence, Union
from urllib.parse import unquote

import indexes
from build_plan import UV, as_of, definition, directory, locked_pins, main_file, prefix, project, read, work, write
from corrected_metadata import GYM_PINS
from site_packages import Package, compile_bytecode, normalize, site_of
from tool_output import Failure, run, say

# `pip freeze` in a conda environment prints the directories in which conda-build built the packages.
CONDA_BUILD_PATH = r" @ file:\S*(/work(?!\S)|_\d{10,13}/work/|/(conda-bld|feedstock_root|croot)/)\S*"
POETRY = "poetry<=2.5.3"
# The variables of a command to which --as-of does not apply.
WITHOUT_DATE = {"UV_EXCLUDE_NEWER": os.environ.get("UV_EXCLUDE_NEWER")}
# By this day, these build backends supported editable installs (PEP 660). Setuptools never did on Python 3.6.
EDITABLE_SINCE = "2022-11-01"
BACKENDS = ["setuptools", "wheel", "poetry-core", "flit-core"]
is_python_36 = sys.version_info < (3, 7)
has_old_backends = is_python_36 or "" < as_of < EDITABLE_SINCE


def uv_pip(args: "list[str]", environment: Path = prefix, quiet: bool = False, **variables: "str | None") -> str:
    command = [UV, "pip", "install", "--python", environment / "bin/python3"] + args
    if not is_python_36:
        return run(command + ["--compile-bytecode"], quiet, **variables)
    # uv's own compiler needs Python 3.7.
    with compiling_new_packages():
        return run(command, quiet, **variables)


@contextlib.contextmanager
def compiling_new_packages() -> Generator[None, None, None]:
    before = set(site_of(prefix).glob("*.dist-info"))
    yield
    compile_bytecode(map(Package, set(site_of(prefix).glob("*.dist-info")) - before))


def install_editable(locations: "list[str]") -> None:
    """Installs directories without their dependencies."""
    args = ["--no-deps"] + ["--editable=" + location for location in locations]
    if is_python_36:
        uv_pip(["setuptools"])
        return Pip(args).install()
    uv_pip(args + ["--exclude-newer-package=%s=%s" % (name, EDITABLE_SINCE) for name in BACKENDS if has_old_backends])


def install_aside(name: str, packages: "list[str]", **variables: "str | None") -> Path:
    """Installs packages that only the build needs. Returns their directory."""
    command = [UV, "pip", "install", "--directory", "/", "--python", sys.executable, "--target", work / name]
    run(command + packages, True, **variables)
    return work / name


def install_old_gym(pin: str) -> None:
    """These releases have no wheel, and only the tools of their time can build one. Those need Python 3.11 or older."""
    if list(site_of(prefix).glob("gym-*.dist-info")) or sys.version_info >= (3, 12) or "--hash" in definition():
        return
    say("Building %s with the pip and setuptools of its time" % pin)
    tools = install_aside("old-tools", ["pip<23", "setuptools<66", "wheel<0.39"], **WITHOUT_DATE)
    lines = [line for line in project["indexes"] if not indexes.is_replaced(line)] + [pin]
    options = ["--no-deps", "--no-build-isolation", "--ignore-installed", "--disable-pip-version-check"]
    command = [prefix / "bin/python3", "-m", "pip", "install", "-r", write(work / "gym.txt", "\n".join(lines))]
    run(command + options, True, PYTHONPATH=tools)
    # uv also reads the metadata of installed packages.
    for file in site_of(prefix).glob("gym-*.dist-info/METADATA"):
        write(file, read(file).replace("(>=3.)", "(>=3)"))


def constraint_options(name: str, lines: "list[str]") -> "list[str]":
    return ["-c", write(work / (name + ".txt"), "\n".join(lines))] if lines else []


def pins_in(output: str) -> "dict[str, str]":
    return {normalize(name): normalize(name) + rest for name, rest in re.findall(r"^ \+ ([\w.-]+)(.*)", output, re.M)}


def is_directory(pin: str) -> bool:
    return os.path.isdir(unquote(pin.partition(" @ file://")[2]))


def temporary_file(file: Path, text: str) -> str:
    atexit.register(file.unlink)
    return write(file, text)


@functools.lru_cache(maxsize=None)
def without_editables(file: Path, start: str) -> str:
    """Returns a requirements file without the -e of the locations that match `start`."""
    text, count = re.subn(r"(?m)^(-e|--editable)[ =]+(?=%s)" % start, "", read(file))
    return temporary_file(file.with_name(".submarine-%d.txt" % hash((file, start))), text) if count else str(file)


class UvPip:
    """Installs requirements files, scripts, pylock.toml, and projects that have no lock."""

    def __init__(self) -> None:
        self.args = list(project["args"])
        self.constraints = []
        # The requirements and constraints that torch_set.py adds.
        self.added, self.preferred = [], []
        # The constraints that gpu_fit.py adds.
        self.limits = []
        if project["tool"] != "pip":
            return
        # Relative paths in a list start at the file that holds it.
        copy = main_file.parent / ".submarine-requirements.txt"
        lines = os.environ.get("KERNEL_PIP", "")
        if main_file.suffix == ".txt" and re.search(CONDA_BUILD_PATH, read(main_file)):
            say("Ignoring the paths that conda left in %s." % main_file.name)
            lines, self.args = read(main_file), self.args[2:]
        elif self.args[:2] == ["-r", str(main_file)] and any(map(indexes.is_replaced, read(main_file).splitlines())):
            lines, self.args = read(main_file), self.args[2:]
        for line in filter(indexes.is_replaced, lines.splitlines()):
            say("Using the cluster's mirror instead of " + line.strip())
            lines = lines.replace(line, "", 1)
        if lines:
            lines = re.sub(r"(?m)^(-[rc] *)file:(?!/)", r"\1", re.sub(CONDA_BUILD_PATH, "", lines))
            lines = re.sub(r"(?m)^(-e +)?(?=\.)", lambda found: "%s%s/" % (found.group(), copy.parent), lines)
            self.args += ["-r", temporary_file(copy, lines)]
        self.args += project["with"]
        # A URL would conflict with the requirement that it came from, so earlier_lock.py installs those.
        versions = [pin for pin in locked_pins if " @ " not in pin]
        self.args += ["-r", write(work / "locked.txt", "\n".join(versions))] if versions else []
        self.constraints = os.environ.get("KERNEL_CONSTRAINTS", "").splitlines()

    def arguments(self) -> "list[str]":
        return self.args + constraint_options("constraints", self.constraints) + constraint_options("fit", self.limits)

    def _run(self, more, environment=prefix, quiet=False):
        options = indexes.pip_options() if project["tool"] == "pip" else []
        options += constraint_options("preferred", self.preferred)
        args = self.arguments() + self.added
        # uv's --no-editable still asks the backend for an editable build. `install` makes these editable.
        for at, arg in enumerate(args if has_old_backends else []):
            is_file = args[at - 1] == "-r"
            args[at] = without_editables(directory / arg, "[./]|file:") if is_file else arg.replace("--editable=", "")
        return uv_pip(args + options + more, environment, quiet) if self.args or self.added else ""

    def resolve(self, empty: Path) -> "dict[str, str]":
        output = self._run(["--dry-run"], empty, True)
        # Like pip, uv only warns about these.
        ignored = re.search(
            r"Ignoring unsupported option.*|The package `\S+ @ file:\S+` does not have an extra.*", output
        )
        if ignored:
            raise Failure("error: " + ignored.group())
        return pins_in(output)

    def install(self, without: Sequence[str] = (), pins: Sequence[str] = ()) -> None:
        for pin in set(pins) & set(GYM_PINS):
            install_old_gym(pin)
        local = dict(pin.split(" @ ") for pin in pins if has_old_backends and is_directory(pin))
        without, pins = [*without, *local], [pin for pin in pins if pin.split(" @ ")[0] not in local]
        self._run(["--excludes", write(work / "excludes.txt", "\n".join(without)), *pins] if without else [])
        if local:
            install_editable(list(local.values()))


class UvSync:
    def __init__(self) -> None:
        self.args = [arg for arg in project["args"] if arg != "--frozen"]
        self.limits = []

    def _run(self, more, environment, quiet=False, **variables):
        command = [UV, "sync", "--active", "--inexact", "--python", environment / "bin/python3"]
        return run(command + self.args + more, quiet, VIRTUAL_ENV=environment, **variables)

    def resolve(self, empty: Path) -> "dict[str, str]":
        if main_file.suffix != ".lock":
            run([UV, "lock", "--python", sys.executable] + ["--upgrade-package=" + one for one in self.limits], True)
        check = ["--dry-run", "--frozen" if "--frozen" in project["args"] else "--locked"]
        # A date would make the lock stale.
        variables = WITHOUT_DATE if main_file.suffix == ".lock" else {}
        if indexes.mirror:
            # A lock counts as stale if it was made for another index than the configured one.
            try:
                return pins_in(self._run(check + ["--offline"], empty, True, XDG_CONFIG_HOME=work, **variables))
            except Failure:
                say("Checking the lock against the cluster's package index")
        return pins_in(self._run(check, empty, True, **variables))

    def install(self, without: Sequence[str] = (), pins: Sequence[str] = ()) -> None:
        # With --compile-bytecode, `uv sync` would also check each file of the packages that were already there.
        with compiling_new_packages():
            self._run(["--frozen"] + ["--no-install-package=" + name for name in without], prefix)


class Poetry:
    def __init__(self) -> None:
        # Poetry can resolve only with an index that has the packages of all platforms.
        if (
            indexes.is_cluster_mirror
            and main_file.suffix != ".lock"
            and "poetry.source" not in read(directory / "pyproject.toml")
        ):
            raise Failure(
                "An offline cluster needs a poetry.lock. Run `poetry lock` on a computer with internet access"
            )
        if as_of and main_file.suffix != ".lock":
            raise Failure("Poetry cannot resolve as of a date. Add a poetry.lock, or use --python instead of --as-of")
        say("Installing Poetry")
        # The newest version that supports the project's Python is chosen.
        run([UV, "venv", "--directory", "/", "--python", sys.executable, work / "poetry"], True)
        run([UV, "pip", "install", "--directory", "/", "--python", work / "poetry", POETRY], True, **WITHOUT_DATE)
        self.args, self.limits = list(project["args"]), []

    def _run(self, words, environment, quiet=False):
        command = [work / "poetry/bin/poetry", "--no-interaction", "--no-ansi"] + words
        path = "%s/bin:%s" % (environment, os.environ["PATH"])
        return run(
            command, quiet, VIRTUAL_ENV=environment, PATH=path, CONDA_DEFAULT_ENV="", POETRY_KEYRING_ENABLED="false"
        )

    def resolve(self, empty: Path) -> "dict[str, str]":
        if not (directory / "poetry.lock").exists():
            self._run(["lock"], empty, True)
        output = self._run(["install", "--dry-run", "--no-root"] + self.args, empty, True)
        found = re.findall(r"^  \S Installing (\S+) \((.*)\)$", output, re.M)
        return {normalize(name): "%s==%s" % (normalize(name), version) for name, version in found}

    def install(self, without: Sequence[str] = (), pins: Sequence[str] = ()) -> None:
        self._run(["install", "--compile"] + self.args, prefix)


class Pip:
    """Installs the requirements that uv does not support, such as an editable git repository. It reuses no packages."""

    def __init__(self, args: "list[str]") -> None:
        self.args, self.limits = args, []

    def resolve(self, empty: Path) -> "dict[str, str]":
        return {}

    def install(self, without: Sequence[str] = (), pins: Sequence[str] = ()) -> None:
        if not self.args:
            return
        # A directory named pip, such as one that an uninstall has left, is found without an origin.
        found = getattr(importlib.util.find_spec("pip"), "origin", None)
        if not found and not os.path.exists(UV):
            raise Failure("The image has no pip, and the node has no uv. Ask your admin to install uv on the nodes")
        location = Path(found).parents[1] if found else install_aside("pip", ["pip"], **WITHOUT_DATE)
        # The location leaves the path again, or pip would consider its packages installed.
        code = "import runpy, sys; sys.path[0] = sys.argv.pop(1); import pip; del sys.path[0]; runpy.run_module('pip', run_name='__main__')"
        options = ["install", "--no-warn-script-location", "--src", prefix / "src"]
        run([prefix / "bin/python3", "-c", code, location] + options + self.args)


Installer = Union[UvPip, UvSync, Poetry, Pip]


def choose_installer() -> Installer:
    if os.path.exists(UV) and not (is_python_36 and project["tool"] == "poetry"):
        return {"uv": UvSync, "poetry": Poetry}.get(project["tool"], UvPip)()
    if as_of and not os.path.exists(UV):
        raise Failure("--as-of needs uv. Ask your admin to install it on the nodes")
    if not is_readable_by_pip():
        raise Failure("This project needs Python 3.7 or newer, and uv on the node")
    return Pip(UvPip().arguments())


def is_readable_by_pip() -> bool:
    """Pip would ignore uv's sources, and install the public packages of the same names."""
    pyproject = directory / "pyproject.toml"
    uses_uv = project["args"] and pyproject.exists() and "tool.uv" in read(pyproject)
    return project["tool"] == "pip" and not (uses_uv or project.get("script") or "pyproject.toml" in project["args"])
