"""Keeps the project's compiled packages when only its dependencies change, because CUDA code takes minutes to compile."""

import os
import shutil
from pathlib import Path
from typing import Any, Iterable

from build_plan import prefix, project, work, write
from site_packages import Package

# Holds the files that the editable installs wrote to /code, for later builds.
saved = prefix / ".built-code"
started = os.stat(write(work / "started", "")).st_ctime_ns


def is_local(package: Package) -> bool:
    return "dir_info" in package.origin


def is_compiled(package: Package) -> bool:
    """A wheel from an index has a manylinux tag instead."""
    return "-linux_" in package.text("WHEEL")


def are_current(earlier: "dict[str, Any]", wanted: "dict[str, str]") -> bool:
    """Returns whether the earlier build has the same local packages, built from the same sources and metadata."""
    before, now = ({pin for pin in pins.values() if " @ file:" in pin} for pins in (earlier.get("wanted", {}), wanted))
    # Their dependencies are then installed by name, which would lose the index that one is pinned to.
    is_possible = project["tool"] == "uv" or (project["tool"] == "pip" and not project["pinnedToIndex"])
    return is_possible and saved.exists() and before == now and earlier.get("sources") == project.get("sources")


def copy_files(source: Path, target: Path, since: int = 0) -> None:
    for directory, children, names in os.walk(str(source)):
        children[:] = [name for name in children if name not in (".git", "__pycache__")]
        for file in (Path(directory, name) for name in names if not name.startswith(".submarine-")):
            if file.lstat().st_ctime_ns >= since:
                copy = target / file.relative_to(source)
                os.unlink(write(copy, ""))
                shutil.copy2(str(file), str(copy), follow_symlinks=False)


def restore() -> None:
    copy_files(saved, Path("/code"))


def save(packages: Iterable[Package]) -> None:
    shutil.rmtree(str(saved), ignore_errors=True)
    if any(is_local(package) and is_compiled(package) for package in packages):
        saved.mkdir()
        copy_files(Path("/code"), saved, started)
