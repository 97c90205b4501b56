"""Parses versions (PEP 440) and requirements (PEP 508) with `packaging`."""

import contextlib
import functools
import importlib
import re
import sys
from types import ModuleType


@functools.lru_cache(maxsize=None)
def _packaging(module: str) -> ModuleType:
    """Our copy is downloaded into this directory together with uv, and needs Python 3.8. Pip has another."""
    # A virtual environment may hide the pip of its Python.
    sys.path.append("%s/lib/python3.%d/site-packages" % (sys.base_prefix, sys.version_info[1]))
    try:
        for package in ("packaging.", "pip._vendor.packaging."):
            with contextlib.suppress(ImportError, SyntaxError):
                return importlib.import_module(package + module)
    finally:
        sys.path.pop()
    raise SystemExit("error: This image's Python has neither pip nor `packaging`. Use an image that has pip.")


def normal_version(version: str) -> "str | None":
    """Returns None for an invalid version, as some of Debian's packages have."""
    try:
        return str(_packaging("version").Version(version))
    except ValueError:
        return None


def is_newer(version: str, other: str) -> bool:
    """A pre-release does not count."""
    parse = _packaging("version").Version
    return parse(version) > parse(other) and not parse(version).is_prerelease


def allows(specifier: str, version: str) -> bool:
    """Returns False for invalid text. Old projects write `>=3.6.*`, which uv accepts."""
    try:
        versions = _packaging("specifiers").SpecifierSet(re.sub(r"([<>]=?[ \d.]*)\.\*", r"\1", specifier))
        return versions.contains(version, prereleases=True)
    except ValueError:
        return False


def applies(line: str) -> bool:
    """Returns whether a line is a requirement for this Python and platform."""
    try:
        marker = _packaging("requirements").Requirement(line).marker
        return not marker or marker.evaluate()
    except ValueError:
        return False


def name_of(requirement: str) -> str:
    """Returns the normalized name, or the whole text if that is no requirement."""
    try:
        return _packaging("utils").canonicalize_name(_packaging("requirements").Requirement(requirement).name)
    except ValueError:
        return requirement


def pin_in(text: str, name: str) -> "str | None":
    """Returns a package's first requirement with versions for this Python, in a requirements file, TOML or setup.py."""
    lines = [re.split(r"#|\s--?[a-z]|\\$", line)[0].strip() for line in text.splitlines() if name in line.lower()]
    for written in lines:
        # Old projects write `>=1.8.*` or `>=1.8+cu111`, which pip used to accept.
        line = re.sub(r"([<>]=? *[\d.]*\d)(\.\*|\+[\w.]+)", r"\1", written)
        for candidate in [line] + [quoted for _, quoted in re.findall(r"""(["'])(.*?)\1""", line)]:
            with contextlib.suppress(ValueError, KeyError):
                found = _packaging("requirements").Requirement(candidate)
                if name_of(candidate) == name and found.specifier and (not found.marker or found.marker.evaluate()):
                    return name + str(found.specifier)
    return None
