"""Asks uv which packages a version of Python would get, without installing that version."""

import collections
import contextlib
import functools
import re
import sys
from typing import Iterable

import indexes
from build_plan import UV, directory, project, read, work, write
from installers import without_editables
from tool_output import NETWORK_ERROR, Failure, run

# `uploaded` is in RFC 3339, and empty if the index has no dates.
Release = collections.namedtuple("Release", "version has_wheel uploaded")
UNDATED = "--exclude-newer=false"


class NoAnswer(Failure):
    """uv could not read the requirements or the index, which says nothing about the Python."""


@functools.lru_cache(maxsize=None)
def _compile(minor, lines, *args):
    source = write(work / ("probe%d.txt" % hash((minor, lines, args))), "\n".join(lines))
    command = [UV, "pip", "compile", "--format=pylock.toml", "--python", sys.executable, source]
    # Without a patch version, uv assumes 0, which packages such as pandas exclude.
    command += ["--python-version=3.%d.99" % minor] * (minor != sys.version_info[1])
    try:
        output = run(command + indexes.pip_options() + list(args), True)
    except Failure as failure:
        if failure.status != 1 or failure.find(NETWORK_ERROR):
            raise NoAnswer(failure.output, False)
        return None
    releases = {}
    for entry in output.split("[[packages]]")[1:]:
        fields = dict(re.findall(r'(?m)^(\w+) = "?([^"\n]*)', entry))
        if "sdist" in fields or "wheels" in fields:
            uploaded = min(re.findall(r"upload-time = ([\w:.-]+)", entry), default="")
            releases[fields["name"]] = Release(fields["version"], "wheels" in fields, uploaded)
    return releases


def look_up(requirements: Iterable[str], *options: str, minor: int = sys.version_info[1]) -> "dict[str, Release]":
    """Returns the releases by name, without dependencies, or nothing if one is unavailable. Raises NoAnswer."""
    lines = tuple(sorted(requirements))
    if not lines:
        return {}
    sources = tuple(line for line in project["indexes"] if not indexes.is_replaced(line))
    ask = functools.partial(_compile, minor, sources + lines, "--no-deps", *options)
    # uv has usually just read these pages of the index.
    with contextlib.suppress(NoAnswer):
        if ask("--offline"):
            return ask("--offline")
    return ask() or {}


def resolve(args: "list[str]", *options: str, minor: int = sys.version_info[1]) -> "dict[str, Release] | None":
    """Returns the releases that `uv pip install ARGS` takes from indexes, or None if there is no solution.

    With the option --no-deps, uv builds no source archive. Raises NoAnswer.
    """
    lines, words, rest = [], [], iter(args)
    for arg in rest:
        if arg == "-r":
            words.append(without_editables(directory / next(rest), ""))
        elif arg == "-c":
            words += [arg, next(rest)]
        elif arg.startswith("--editable=."):
            has_table = (directory / "pyproject.toml").exists() and "[project]" in read(directory / "pyproject.toml")
            words.append("setup.py" if (directory / "setup.py").exists() and not has_table else "pyproject.toml")
            words += ["--extra=" + name for name in re.findall(r"[\[,]([^,\]]+)", arg)]
        else:
            (words if arg.startswith("--") else lines).append(arg)
    return _compile(minor, tuple(lines), *words, *options)
