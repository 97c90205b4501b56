"""Creates datasets. A local directory is uploaded as a tree: see docs/decisions/0016-trees.md."""

from __future__ import annotations

import json
import os
import re
from hashlib import sha256
from pathlib import Path
from typing import Any, Iterator

from ._client import Client, Json, default_client
from ._code import checked_root, is_excluded
from ._errors import SubmarineError
from ._experiments import Experiment

#: The largest tree (256 GiB) then has the most blobs that a tree may have.
_BLOB_BYTES = 32 * 1024**2
_ESCAPE = "%(?:[01][0-9A-F]|25|5C|7F|[89A-F][0-9A-F])"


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
        fields["upload_"] = _upload_tree(client, Path(files))
    elif experiment is not None:
        source = experiment if isinstance(experiment, str) else experiment.id
        fields["from_"] = {"experiment": source, **({"path": path.strip("/")} if path else {})}
    else:
        fields["url"] = url
    saved = client.datasets.set(name, **fields)
    return f"{saved['id']}@{saved['version']}"


class _Packer:
    """Joins the content of files, and sends it in blobs unless the cluster has them already."""

    def __init__(self, client: Client) -> None:
        self._client, self._content = client, bytearray()
        self._parts: list[list[Any]] = []

    def add(self, file: Path) -> Json:
        """Returns the content fields of a manifest entry. Its `parts` are complete after `flush`."""
        digest = sha256()
        parts: list[list[Any]] = []
        with file.open("rb") as stream:
            while piece := stream.read(_BLOB_BYTES - len(self._content)):
                parts.append([None, len(self._content), len(piece)])
                self._parts.append(parts[-1])
                self._content += piece
                digest.update(piece)
                if len(self._content) == _BLOB_BYTES:
                    self.flush()
        size = sum(part[2] for part in parts)
        return {"type": "file", "bytes": size, "sha256": digest.hexdigest(), **({"parts": parts} if parts else {})}

    def flush(self) -> None:
        digest = sha256(self._content).hexdigest()
        if self._content and self._client.blobs.missing(sha256s=[digest])["sha256s"]:
            self._client.blobs.create(upload=bytes(self._content), sha256=digest)
        for part in self._parts:
            part[0] = digest
        self._content, self._parts = bytearray(), []


def _upload_tree(client: Client, given: Path) -> str:
    found = [(_encode(given.name), given)] if given.is_file() else list(_walk(root := checked_root(given), root))
    if not any(path.is_file() for _, path in found):
        raise SubmarineError("invalid_request", f"{given} has no files to upload.")
    packer, entries = _Packer(client), []
    for name, path in found:
        content = packer.add(path) if path.is_file() else {"type": "directory", "bytes": 0}
        # Tasks of other users read the dataset too.
        mode = 0o755 if os.access(path, os.X_OK) else 0o644
        entries.append({"path": name, "mode": mode, "mtime_us": path.stat().st_mtime_ns // 1000, **content})
    packer.flush()
    return str(client.trees.create(upload="".join(json.dumps(one) + "\n" for one in entries).encode())["sha256"])


def _walk(root: Path, directory: Path, prefix: str = "") -> Iterator[tuple[str, Path]]:
    """Yields names and files in the order of a manifest. Ignore files do not apply, because they usually list data."""
    children = {prefix + _encode(path.name): path for path in directory.iterdir() if not is_excluded(root, path)}
    for name in sorted(children, key=lambda name: name.encode("utf-16-be")):
        path = children[name]
        if path.is_symlink() and not (path.is_file() and root in path.resolve().parents):
            message = f"{path} is a symlink, but not to a file in {root}. Replace it with a copy, or remove it."
            raise SubmarineError("invalid_request", message)
        if path.is_file() or path.is_dir():
            yield name, path
        if path.is_dir():
            yield from _walk(root, path, f"{name}/")


def _encode(name: str) -> str:
    """Escapes a file name like `encodeName` in contract/trees/path.ts."""
    raw = os.fsencode(name)
    try:
        text, unsafe = raw.decode(), r"[\x00-\x1f\x7f\\]"
    except UnicodeDecodeError:
        text, unsafe = raw.decode("latin-1"), r"[^\x20-\x5b\x5d-\x7e]"
    return re.sub(f"{unsafe}|(?={_ESCAPE})%", lambda match: f"%{ord(match[0]):02X}", text)
