"""Applies the differences between two uploads to a workspace. No change that was made in the workspace is lost.

Every step is atomic, and a merge that was interrupted gives the same result when it is repeated.
"""

from __future__ import annotations

import filecmp
import hashlib
import os
import shutil
import stat
from collections.abc import Callable, Iterable
from contextlib import suppress
from pathlib import Path

# A version of a path is [content, is executable]. A larger file is known by its size and time, as in rsync.
MAX_HASHED_BYTES = 64 * 1024**2
DIRECTORY, MISSING = ["directory", False], [None, False]


def version_of(file: Path) -> list:
    try:
        found = file.lstat()
    except (FileNotFoundError, NotADirectoryError):
        return MISSING
    if stat.S_ISDIR(found.st_mode):
        return DIRECTORY
    if not stat.S_ISREG(found.st_mode):
        return [f"link {os.readlink(file)}" if stat.S_ISLNK(found.st_mode) else "special", False]
    is_executable = bool(found.st_mode & stat.S_IXUSR)
    if found.st_size > MAX_HASHED_BYTES:
        return [f"large {found.st_size} {found.st_mtime_ns // 10**6}", is_executable]
    return [hashlib.sha256(file.read_bytes()).hexdigest(), is_executable]


def versions_in(root: Path, prefix: str = "") -> dict[str, list]:
    """Returns the versions by path, parents first. Merging the files of a git repository would corrupt it."""
    versions = {}
    for path in (prefix + name for name in sorted(os.listdir(root / prefix)) if name != ".git"):
        if path != ".submarine":
            versions[path] = version_of(root / path)
            if versions[path] == DIRECTORY:
                versions.update(versions_in(root, f"{path}/"))
    return versions


def is_directory(file: Path) -> bool:
    return not file.is_symlink() and file.is_dir()


def tagged(file: Path, tag: str) -> Path:
    """Returns a name beside a file, with the same extension and within 255 bytes."""
    return file.with_name(f"{file.stem[:48]}.{tag}{file.suffix[:10]}")


class Merge:
    """`note` receives the kind, name and detail of a MergeReport. `draft` is a free path on the workspace's disk.

    `save` receives each file before it is deleted or replaced. `tag` names the source's version in a conflict.
    """

    def __init__(
        self,
        source: Path,
        root: Path,
        draft: Path,
        note: Callable[..., None],
        save: Callable[[Path], None],
        tag: str = "upload",
    ) -> None:
        self.source, self.root, self.draft, self.note = source, root, draft, note
        self.save, self.tag = save, tag
        self.deleted = []
        self.directories = {"": root}

    def run(
        self, base: dict[str, list], superseded: Iterable[str] = (), excluded: Iterable[str] = ()
    ) -> dict[str, list]:
        """Returns the base of the next merge.

        The workspace's versions of `superseded` are in the upload's history. As in rsync, `excluded` paths stay.
        """
        base = base | {path: [version_of(self.root / path)[0], base.get(path, MISSING)[1]] for path in superseded}
        uploaded = versions_in(self.source)
        result = dict(uploaded)
        gone = [
            path for path in base if path not in uploaded or (base[path] == DIRECTORY) != (uploaded[path] == DIRECTORY)
        ]
        protected = set(map(Path, excluded))
        gone = [path for path in gone if protected.isdisjoint([Path(path), *Path(path).parents])]
        changed = [path for path in uploaded if uploaded[path] != base.get(path)]
        for step, paths in (self._delete, sorted(gone, reverse=True)), (self._update, changed):
            for path in paths:
                if not self._try(step, path, base.get(path, MISSING), uploaded.get(path, MISSING)):
                    result[path] = base.get(path, MISSING)
        return {path: version for path, version in result.items() if version != MISSING}

    def update(self, paths: Iterable[str], base: dict[str, list]) -> None:
        """Applies only these files of the source, and deletes nothing."""
        for path in paths:
            self._try(self._update, path, base.get(path, MISSING), version_of(self.source / path))

    def _try(self, step, path, old, new):
        try:
            step(path, old, new)
        except OSError as error:
            self.note("failed", path, error.strerror or str(error))
            self.draft.unlink(missing_ok=True)
            return False
        return True

    def _delete(self, path, old, new):
        file = self.root / path
        if not all(is_directory(self.root / parent) for parent in Path(path).parents):
            return
        own = version_of(file)
        if own == old == DIRECTORY:
            shutil.rmtree(file / "__pycache__", ignore_errors=True)
            with suppress(OSError):
                file.rmdir()
        elif own[0] in (old[0], None):
            if own != MISSING:
                self.save(file)
                file.unlink()
            self.deleted.append(path)
        elif new == MISSING:
            self.note("retained", path)

    def _directory(self, path):
        """Creates a directory. If a file or a symlink has its name, it gets another, so no write leaves the workspace."""
        if path not in self.directories:
            parent, name = os.path.split(path)
            wanted = place = self._directory(parent) / name
            while os.path.lexists(place) and not is_directory(place):
                place = place.with_name(f"{place.name}.{self.tag}")
            place.mkdir(exist_ok=True)
            if place != wanted:
                self.note("conflict", path, str(place.relative_to(self.root)))
            self.directories[path] = place
        return self.directories[path]

    def _update(self, path, old, new):
        if new == DIRECTORY:
            return self._directory(path)
        parent, name = os.path.split(path)
        source, file = self.source / path, self._directory(parent) / name
        own = version_of(file)
        are_large = all(str(content).startswith("large") for content in (own[0], new[0]))
        if new[0] in (own[0], old[0]) or (are_large and filecmp.cmp(source, file, shallow=False)):
            if new[1] != old[1] and not file.is_symlink() and file.is_file():
                shutil.copymode(source, file)
        elif own == MISSING:
            self._copy(source, file, keeps_time=old == MISSING)
            if old not in (MISSING, DIRECTORY):
                self.note("restored", path)
        elif own != DIRECTORY and own[0] == old[0]:
            self._copy(source, file, mode_from=file if own[1] != old[1] and not file.is_symlink() else None)
        else:
            self._keep_both(path, file, new)

    def _keep_both(self, path, file, new):
        copy, number = tagged(file, self.tag), 1
        while version_of(copy)[0] not in (None, new[0]):
            number += 1
            copy = tagged(file, f"{self.tag}-{number}")
        if not os.path.lexists(copy):
            self._copy(self.source / path, copy)
        self.note("conflict", path, str(copy.relative_to(self.root)))

    def _copy(self, source, file, keeps_time=False, mode_from=None):
        self.draft.unlink(missing_ok=True)
        shutil.copyfile(source, self.draft, follow_symlinks=False)
        found = source.lstat()
        if stat.S_ISREG(found.st_mode):
            self.draft.chmod((mode_from or source).stat().st_mode & 0o777 | stat.S_IWUSR)
            # A changed file must look new to make, and to the sync of stored notebooks.
            if keeps_time or found.st_size > MAX_HASHED_BYTES:
                os.utime(self.draft, ns=(found.st_atime_ns, found.st_mtime_ns))
        if os.path.lexists(file):
            self.save(file)
        self.draft.replace(file)
