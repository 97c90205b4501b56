"""Uploads a large file as one blob, like contract/trees/large-files.ts."""

from __future__ import annotations

import os
import sys
import time
import zlib
from contextlib import suppress
from dataclasses import replace
from hashlib import sha256
from typing import Any, BinaryIO, Iterator

from ._client import Client, Json
from ._errors import SubmarineError, warn
from ._transport import Request, Transport

_PART_BYTES, _SAMPLE_BYTES = 8 * 1024**2, 64 * 1024
_MOST_READS = 3
_LABELS = {"receiving": "Uploading", "verifying": "Verifying", "replicating": "Storing a second copy of"}


class LargeFiles:
    """Sends each file to one agent, and prefers the agent that has a part of it."""

    def __init__(self, client: Client) -> None:
        transport = client._transport
        #: The bytes received of each unfinished upload, by agent.
        self.agents: dict[Transport, dict[str, int]] = {}
        # This also fails over from a node that takes no uploads, such as a tie-breaker.
        client._send(Request("GET", "/uploads"))
        for address in dict.fromkeys([transport._address, *transport.config.addresses]):
            agent = Transport(replace(transport.config, addresses=[address]))
            if not self.agents:
                self.agents[agent] = {}
            with suppress(SubmarineError):
                listed = agent.send(Request("GET", "/uploads", read_seconds=10))["uploads"]
                self.agents[agent] = {one["id"]: one["received"] for one in listed}

    def send(self, file: Json, reads: int = _MOST_READS) -> tuple[str, int]:
        """Stores the Path `content` of an entry. Returns its SHA-256 and size. Raises SubmarineError."""
        try:
            with file["content"].open("rb") as stream:
                return self._send(_Upload(file, stream))
        except SubmarineError as error:
            if error.code != "conflict" or reads == 1:
                raise
        return self.send(file, reads - 1)

    def _send(self, upload: _Upload) -> tuple[str, int]:
        *preferred, last = sorted(self.agents, key=lambda agent: -self.agents[agent].get(upload.id, 0))
        for agent in preferred:
            try:
                return upload.run(agent), upload.size
            except SubmarineError as error:
                if error.code not in ("unreachable", "disk_low"):
                    raise
                warn(f"{error} Switching to another agent.")
                self.agents[agent] = self.agents.pop(agent)
        return upload.run(last), upload.size


class _Upload:
    def __init__(self, file: Json, stream: BinaryIO) -> None:
        self._name, self._stream = file["path"], stream
        self._stamp = self._stamp_now()
        self.size = self._stamp[0]
        sample = self._read(0, _SAMPLE_BYTES) + self._read(max(0, self.size - _SAMPLE_BYTES), _SAMPLE_BYTES)
        fingerprint = sha256(sample).hexdigest()
        self.id = sha256(f"{fingerprint} {self.size} {file['mtime_us']} {self._name}".encode()).hexdigest()
        self._request: dict[str, Any] = {"bytes": self.size, "fingerprint": fingerprint}
        self._checked = self._crc32 = self._furthest = 0
        self._shown_at = time.monotonic()

    def run(self, agent: Transport) -> str:
        self._furthest = 0
        return agent.retry(lambda: self._send_to(agent), progress=lambda: self._furthest)

    def _send_to(self, agent: Transport) -> str:
        while (status := agent.send(Request("POST", f"/uploads/{self.id}", self._request)))["state"] != "stored":
            if status["state"] == "needs_digest":
                digest = sha256()
                for part in self._parts(0, "verifying"):
                    digest.update(part)
                self._request["sha256"] = digest.hexdigest()
            elif status["state"] == "receiving":
                self._send_from(agent, status["done"])
            else:
                stages = 2 if status["state"] == "replicating" else 1
                self._furthest = max(self._furthest, stages * self.size + status["done"])
                self._show(status["state"], status["done"])
        return str(status["sha256"])

    def _send_from(self, agent: Transport, received: int) -> None:
        self._furthest = max(self._furthest, received)
        end = min(received, self._checked)
        for part in self._parts(end, "receiving"):
            if (end := end + len(part)) > received:
                request = Request("PUT", f"/uploads/{self.id}", part[received - end :], {"offset": received})
                if (received := agent.send(request)["received"]) < end:
                    raise SubmarineError("busy", "The agent no longer has the earlier parts of the upload.")
                self._furthest = max(self._furthest, received)
        self._request["crc32"] = self._crc32

    def _parts(self, start: int, state: str) -> Iterator[bytes]:
        for at in range(start, self.size, _PART_BYTES):
            part = self._read(at, _PART_BYTES)
            self._crc32 = zlib.crc32(part[self._checked - at :], self._crc32)
            self._checked = max(self._checked, at + len(part))
            self._show(state, at)
            yield part

    def _read(self, start: int, size: int) -> bytes:
        self._stream.seek(start)
        part = self._stream.read(size)
        if self._stamp_now() != self._stamp or len(part) != min(size, self.size - start):
            advice = "Stop the program that writes it."
            raise SubmarineError("conflict", f"{self._name} keeps changing during the upload. {advice}")
        return part

    def _stamp_now(self) -> tuple[int, int, int]:
        info = os.fstat(self._stream.fileno())
        return info.st_size, info.st_mtime_ns, info.st_ctime_ns

    def _show(self, state: str, done: int) -> None:
        if time.monotonic() - self._shown_at >= 30:
            self._shown_at = time.monotonic()
            sys.stderr.write(f"submarine: {_LABELS[state]} {self._name}: {done / self.size:.0%}\n")
