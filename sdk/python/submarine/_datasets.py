"""Creates datasets. A local directory is uploaded as a tree: see docs/decisions/0016-trees.md."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any, Iterator

from ._client import Client, Json, default_client
from ._code import checked_root, is_excluded
from ._errors import SubmarineError
from ._experiments import Experiment
from ._trees import encode_name, entry_of, upload_tree


def create_dataset(
    name: str,
    files: str | os.PathLike[str] | None = None,
    *,
    url: str | None = None,
    experiment: Experiment | str | None = None,
    path: str | None = None,
    client: Client | None = None,
    **fields: Any,
) -> str:
    """Creates a dataset or adds a version, and returns OWNER/NAME@VERSION. Raises SubmarineError.

    The data is one of `files` (a local file or directory to upload), `url` (on a storage, or a host path), and the
    outputs of `experiment` (all, or those below `path`). `fields` are `tags`, `description`, `team` and `storage`.
    """
    if [files, url, experiment].count(None) != 2 or (path and not experiment):
        raise TypeError("create_dataset takes one of files, url and experiment. path applies only to experiment.")
    client = client or default_client()
    if files is not None:
        fields["upload_"] = _upload_files(client, Path(files))
    elif experiment is not None:
        source = experiment if isinstance(experiment, str) else experiment.id
        fields["from_"] = {"experiment": source, **({"path": path.strip("/")} if path else {})}
    else:
        fields["url"] = url
    saved = client.datasets.set(name, **fields)
    return f"{saved['id']}@{saved['version']}"


def _upload_files(client: Client, given: Path) -> str:
    found = [(encode_name(given.name), given)] if given.is_file() else list(_walk(root := checked_root(given), root))
    if not any(path.is_file() for _, path in found):
        raise SubmarineError("invalid_request", f"{given} has no files to upload.")
    # Tasks of other users read the dataset too.
    entries = [{**entry_of(name, at.resolve()), "mode": 0o755 if os.access(at, os.X_OK) else 0o644} for name, at in found]
    return upload_tree(client, entries, f"dataset {given.resolve()}")


def _walk(root: Path, directory: Path, prefix: str = "") -> Iterator[tuple[str, Path]]:
    """Yields escaped names and their files. Ignore files do not apply, because they usually list data."""
    for path in directory.iterdir():
        if is_excluded(root, path):
            continue
        name = prefix + encode_name(path.name)
        if path.is_symlink() and not (path.is_file() and root in path.resolve().parents):
            message = f"{path} is a symlink, but not to a file in {root}. Replace it with a copy, or remove it."
            raise SubmarineError("invalid_request", message)
        if path.is_file() or path.is_dir():
            yield name, path
        if path.is_dir():
            yield from _walk(root, path, f"{name}/")
