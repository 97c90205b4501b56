"""Downloads a file, and continues an interrupted download of the same version."""

from __future__ import annotations

import os
import uuid
from dataclasses import replace
from hashlib import sha256
from http.client import HTTPResponse, IncompleteRead
from pathlib import Path

from ._transport import Request, Transport

_MIB = 1024**2


class Download:
    """The file appears only when it is complete. Several processes may download it at the same time."""

    def __init__(self, transport: Transport, request: Request, file: Path) -> None:
        self._transport, self._request, self._file = transport, request, file
        self._prefix = f".submarine-{sha256(os.fsencode(file.name)).hexdigest()[:16]}-"
        self._start = self._furthest = 0

    def run(self) -> Path:
        """Returns the file. Raises SubmarineError."""
        self._transport.retry(self._attempt, progress=lambda: self._furthest)
        return self._file

    def _attempt(self) -> None:
        # The first response names the version, and so the partial file.
        self._start = 0
        request = self._request
        while not self._transport.send(request, self._save):
            request = replace(request, headers={"Range": f"bytes={self._start}-"})

    def _save(self, response: HTTPResponse) -> bool:
        """Returns False if the content must be requested again, from `_start`."""
        at = self._start if response.status == 206 else 0
        total = at + (response.length or 0)
        version = response.getheader("ETag") if total >= _MIB else None
        name = self._prefix + sha256(version.encode()).hexdigest()[:12] if version else f".{uuid.uuid4().hex}"
        partial = self._file.with_name(f"{name}.part")
        partial.parent.mkdir(parents=True, exist_ok=True)
        for old in partial.parent.glob(f"{self._prefix}*") if version else []:
            if old != partial:
                old.unlink(missing_ok=True)
        try:
            with open(os.open(partial, os.O_RDWR | os.O_CREAT | getattr(os, "O_BINARY", 0), 0o666), "r+b") as target:
                size = target.seek(0, os.SEEK_END)
                if size < at or (size and not self._start):
                    self._start = min(size, total - 1)
                    return False
                target.seek(at)
                while chunk := response.read(_MIB):
                    target.write(chunk)
                    self._furthest = max(self._furthest, target.tell())
                written = os.fstat(target.fileno())
            if response.length:
                raise IncompleteRead(b"", response.length)
            self._commit(partial, written)
            return True
        finally:
            if not version:
                partial.unlink(missing_ok=True)

    def _commit(self, partial: Path, written: os.stat_result) -> None:
        """Another process may have renamed the partial file already, and a third one started a new one."""
        try:
            if os.path.samestat(written, partial.stat()):
                partial.replace(self._file)
        except FileNotFoundError:
            if not self._file.exists():
                raise
