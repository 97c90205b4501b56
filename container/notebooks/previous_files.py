"""Saves the files that an upload deletes or replaces in a workspace. restore_files.py brings them back.

Each upload that changes files gets a directory in .submarine/previous. It is in the volume, and is replicated with it.
"""

from __future__ import annotations

import hashlib
import os
import shutil
import time
from pathlib import Path

RETENTION_SECONDS = 7 * 86400


def directory_of(root: Path) -> Path:
    return root / ".submarine/previous"


def saved_sets(root: Path) -> list[PreviousFiles]:
    """Returns the sets of a workspace, oldest first."""
    parent = directory_of(root)
    names = os.listdir(parent) if parent.is_dir() else []
    return sorted((PreviousFiles(root, name) for name in names), key=PreviousFiles.saved_at)


def delete_expired(root: Path) -> None:
    for one in saved_sets(root):
        if time.time() - one.saved_at() > RETENTION_SECONDS:
            shutil.rmtree(one.directory, ignore_errors=True)


class PreviousFiles:
    """The files that one upload has displaced, at their old paths. `name` is the ID of the session that applied it."""

    def __init__(self, root: Path, name: str) -> None:
        self.root, self.name = root, name
        self.directory = directory_of(root) / name

    def saved_at(self) -> float:
        """Returns seconds since 1970."""
        return self.directory.lstat().st_mtime

    def add(self, file: Path) -> None:
        """Saves a file or symlink that is about to be deleted or replaced. A hard link needs no space. Raises OSError."""
        target = self.directory / file.relative_to(self.root)
        target.parent.mkdir(parents=True, exist_ok=True)
        os.utime(self.directory)
        # An interrupted merge may have saved the file, or a part of it.
        target.unlink(missing_ok=True)
        try:
            os.link(file, target, follow_symlinks=False)
        except OSError:
            # Some shared file systems have no hard links.
            shutil.copy2(file, target, follow_symlinks=False)

    def withdraw(self, digests: set[str]) -> list[str]:
        """Deletes and returns the paths that guests must no longer read. Each digest is the SHA-256 of such a path."""

        def is_withdrawn(path):
            return any(hashlib.sha256(os.fsencode(one)).hexdigest() in digests for one in (path, *path.parents))

        withdrawn = [path for path in self.paths() if is_withdrawn(Path(path))]
        for path in withdrawn:
            (self.directory / path).unlink()
        return withdrawn

    def paths(self) -> list[str]:
        """Returns the files and symlinks, relative to the workspace."""
        found = []
        for parent, directories, files in os.walk(self.directory):
            links = [name for name in directories if os.path.islink(os.path.join(parent, name))]
            found += [os.path.relpath(os.path.join(parent, name), self.directory) for name in files + links]
        return sorted(found)
