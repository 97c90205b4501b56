"""Lists all the modules that a script lacks, after it has failed for the first one. It must run on Python 3.6.

Only the task's own Python knows which modules are installed. No module is imported to find that out.
agent/node/outputs/failure/cause.ts reads the line that this file prints.
"""

import ast
import os
import sys
import traceback
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path
from types import TracebackType

_MAX_FILES = 300
_MAX_BYTES = 300000


def _is_own(path: Path) -> bool:
    is_standard = Path(os.__file__).parent in path.parents
    return not is_standard and not {"site-packages", "dist-packages"} & set(path.parts)


def _imports(body: "list[ast.stmt]", is_script: bool) -> "Iterator[tuple[int, str]]":
    """Yields the level and the name of each import that is not optional, as one in `try` or `if` is.

    A function of a library may never be called, so only those of the script count.
    """
    for node in body:
        if isinstance(node, ast.Import):
            yield from ((0, alias.name) for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            yield from ((node.level, "%s.%s" % (node.module or "", alias.name)) for alias in node.names)
        elif is_script and isinstance(node, ast.FunctionDef):
            yield from _imports(node.body, is_script)
        elif is_script and isinstance(node, ast.If) and "'__main__'" in ast.dump(node.test):
            yield from _imports(node.body, is_script)


def _files_of(path: Path, parts: "list[str]") -> "Iterator[Path]":
    """Yields the files that an import of `parts` from the package in the directory `path` may run."""
    yield path / "__init__.py"
    for part in parts:
        yield path / (part + ".py")
        path /= part
        yield path / "__init__.py"


def _locate(name: str) -> "list[Path] | None":
    """Returns the directories of a top-level package, or the file of a module. Returns None if it is missing."""
    spec = None if name == "__main__" else find_spec(name)
    if not spec:
        return [] if name in sys.modules else None
    return [Path(path) for path in spec.submodule_search_locations or [spec.origin or ""]]


def report(failed: str, trace: TracebackType) -> None:
    """Prints the missing modules to stderr, if there are more than the one that has `failed`."""
    frames = [frame for frame, _ in traceback.walk_tb(trace)]
    scripts = [Path(one.f_code.co_filename).absolute() for one in frames if one.f_globals.get("__name__") == "__main__"]
    files = list(dict.fromkeys(filter(_is_own, scripts + [Path(one.f_code.co_filename).absolute() for one in frames])))
    missing = [failed]
    # The list grows while it is read.
    for file in files:
        try:
            body = ast.parse(file.read_bytes()).body if file.stat().st_size < _MAX_BYTES else []
        except (OSError, SyntaxError, ValueError):
            continue
        for level, name in _imports(body, file in scripts):
            parts = [part for part in name.split(".") if part]
            places = list(file.parents)[level - 1 : level] if level else _locate(parts[0])
            if places is None:
                missing.append(parts[0])
            for place in filter(_is_own, places or []):
                for found in [place] if place.suffix == ".py" else _files_of(place, parts[0 if level else 1 :]):
                    if len(files) < _MAX_FILES and found not in files and found.is_file():
                        files.append(found)
    if len(set(missing)) > 1:
        print("submarine: Missing modules: " + ", ".join(dict.fromkeys(missing)), file=sys.stderr)
