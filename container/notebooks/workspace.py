"""Keeps the notebook files of a session and the cluster's notebooks the same (agent/kinds/notebook/workspace.ts)."""

from __future__ import annotations

import hashlib
import json
import os
import shutil
import ssl
import time
import urllib.error
import urllib.parse
import urllib.request
from contextlib import suppress
from datetime import datetime
from http.client import HTTPResponse
from pathlib import Path

MAX_BYTES = 64 * 1024**2  # limits.notebookBytes
# Limits of the versions that wait in memory during an outage. The file itself is always synced.
MAX_WAITING, MAX_WAITING_BYTES = 100, 32 * 1024**2

_tls = ssl.create_default_context(cafile=os.environ.get("SUBMARINE_CA"))
_tls.verify_flags &= ~ssl.VERIFY_X509_STRICT
_opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=_tls))


class Refused(OSError):
    """The same request would fail again."""


def request(method: str, route: str, body: bytes | dict | None = None, **query: object) -> HTTPResponse:
    """Sends bytes or JSON to the agent, and returns the open response. Raises OSError."""
    is_json = isinstance(body, dict)
    url = urllib.parse.urljoin(
        os.environ["SUBMARINE_API"], f"/api/v2/workspace/{route}?{urllib.parse.urlencode(query)}"
    )
    headers = {"authorization": "Bearer " + os.environ["SUBMARINE_TOKEN"]}
    headers["content-type"] = "application/json" if is_json else "application/octet-stream"
    outgoing = urllib.request.Request(url, json.dumps(body).encode() if is_json else body, headers, method=method)
    try:
        return _opener.open(outgoing, timeout=90)
    except urllib.error.HTTPError as error:
        problem = json.load(error)
        kind = Refused if error.code < 500 and error.code != 429 else OSError
        raise kind(f"{problem.get('detail') or problem['title']} {problem.get('hint', '')}") from None


def call(method: str, route: str, body: bytes | dict | None = None, **query: object) -> bytes:
    with request(method, route, body, **query) as response:
        return response.read()


def digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def stamp_of(file: Path) -> int | None:
    try:
        return file.stat().st_mtime_ns
    except FileNotFoundError:
        return None


class Workspace:
    """One thread calls `sync` and `scan`, which block. JupyterLab's own thread adds to `saved` and calls `move` meanwhile."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.scanned_at = time.time()
        # By path: the digest and the modification time of the file when both sides were last the same.
        self.synced = {}
        # A file may be gone for a moment, as during `git switch`.
        self.missing_seconds = 60
        self.missing_since = {}
        # The paths that JupyterLab has saved, and the renames, which the cluster does not know yet.
        self.saved = set()
        self.moves = []
        # The saves and renames during an outage, oldest first: (path, content), or a rename.
        self.waiting = []
        self.waiting_stamps = {}
        # By path: how often a version from the cluster has replaced the file.
        self.replaced = {}
        # Set while the cluster is about to stop the session for not using its GPUs.
        self.stops_in_seconds: int | None = None

    def move(self, old: str, new: str | None) -> None:
        """Records the rename of a file or directory, or with None its deletion."""
        if all(path.isprintable() and "\\" not in path and len(path) < 500 for path in (old, new or "")):
            self.moves.append({"from": old, "to": new})
        if new:
            self.saved.update(
                [new + path[len(old) :] for path in {*self.saved, old} if f"{path}/".startswith(f"{old}/")]
            )

    def scan(self) -> None:
        """Finds the notebooks that other programs than JupyterLab have created, changed or renamed."""
        since, self.scanned_at = self.scanned_at, time.time()
        for directory, children, names in self.root.walk():
            children[:] = [name for name in children if name[0] != "." and not (directory / name).is_mount()]
            for file in (directory / name for name in names if name.endswith(".ipynb")):
                if file.lstat().st_ctime > since:
                    self.saved.add(str(file.relative_to(self.root)))

    def sync(self) -> list[str]:
        """Returns a sentence for each notebook that could not be synced. Raises OSError if the cluster does not answer."""
        try:
            return self._sync()
        except OSError:
            self._hold_versions()
            raise

    def _hold_versions(self):
        """Remembers what was saved since the last try, so that each save still becomes a version."""
        while self.moves:
            self.waiting.append(self.moves.pop(0))
        for path in [path for path in list(self.saved) if path.endswith(".ipynb")]:
            with suppress(OSError):
                file = self.root / path
                sizes = [len(one[1]) for one in self.waiting if isinstance(one, tuple)]
                has_room = len(sizes) < MAX_WAITING and sum(sizes) + file.stat().st_size <= MAX_WAITING_BYTES
                stamp = stamp_of(file)
                if has_room and stamp not in (self.waiting_stamps.get(path), self.synced.get(path, (None, None))[1]):
                    content = file.read_bytes()
                    if stamp_of(file) == stamp and content.rstrip().endswith(b"}") and not self.moves:
                        self.waiting.append((path, content))
                        self.waiting_stamps[path] = stamp

    def _send(self, change):
        if isinstance(change, tuple):
            path, content = change
            # If the file is refused too, `_sync_file` reports why.
            with suppress(Refused):
                call("PUT", "notebook", content, path=path)
                self.synced[path] = (digest(content), None)
            return
        old, new = change.values()
        call("POST", "moves", change)
        for path in [path for path in self.synced if new and f"{path}/".startswith(f"{old}/")]:
            self.synced[new + path[len(old) :]] = self.synced.pop(path)

    def _sync(self):
        if self.waiting:
            # Nothing is uploaded until the cluster answers.
            call("GET", "notebooks")
        for changes in self.waiting, self.moves:
            while changes:
                self._send(changes[0])
                changes.pop(0)
        listing = json.loads(call("GET", "notebooks"))
        self.stops_in_seconds = listing.get("stops_in_seconds")
        stored = {one["path"]: one for one in listing["items"]}
        self.synced = {path: known for path, known in self.synced.items() if path in stored}
        problems = []
        for path in {*stored, *self.saved}:
            if self.moves:
                return self._sync()
            try:
                self.saved.discard(path)
                if path.endswith(".ipynb"):
                    self._sync_file(path, stored.get(path))
            except OSError as error:
                self.saved.add(path)
                problems.append(f"{path} is not stored in the cluster: {error}")
        return self._sync() if self.moves else problems

    def _sync_file(self, path, stored):
        file = self.root / path
        base, seen = self.synced.get(path, (None, None))
        stamp = stamp_of(file)
        if stamp is None:
            if stored and not base:
                self._download(path, stamp, stored)
            elif stored and self.missing_since.setdefault(path, time.time()) + self.missing_seconds <= time.time():
                self.move(path, None)
            return
        self.missing_since.pop(path, None)
        if stored and (base, seen) == (stored["content"], stamp):
            return
        if file.stat().st_size > MAX_BYTES:
            raise OSError("It is larger than 64 MiB. Clear some outputs.")
        content = file.read_bytes()
        local = digest(content)
        if not stored or local != stored["content"]:
            is_older = stored and stamp / 1e9 < datetime.fromisoformat(stored["updated_at"]).timestamp()
            if local == base or (not base and is_older):
                return self._download(path, stamp, stored)
            # The file may be half written.
            if stamp_of(file) != stamp or not content.rstrip().endswith(b"}"):
                return
            call("PUT", "notebook", content, path=path)
        self.synced[path] = (local, stamp)

    def _download(self, path, stamp, stored):
        content = call("GET", "notebook", path=path)
        file = self.root / path
        checkpoints = file.parent / ".ipynb_checkpoints"
        checkpoints.mkdir(parents=True, exist_ok=True)
        if file.exists() and path not in self.synced:
            shutil.copy(file, checkpoints / f"{file.stem[:60]}-{datetime.now():%Y%m%d-%H%M%S}.ipynb")
            print(f"Replacing {path} with its newer stored version. The old file is in {checkpoints}.", flush=True)
        draft = checkpoints / os.environ["SUBMARINE_TASK"]
        draft.write_bytes(content)
        if path not in self.synced:
            # After a move, the file must not look newer than a later save in the conflict copy.
            saved_at = datetime.fromisoformat(stored["updated_at"]).timestamp()
            os.utime(draft, (saved_at, saved_at))
        written = stamp_of(draft)
        # A write during the download wins. The stored version stays in the history.
        if stamp_of(file) != stamp:
            return draft.unlink()
        draft.replace(file)
        self.replaced[path] = self.replaced.get(path, 0) + 1
        self.synced[path] = (digest(content), written)
