"""Turns logged data into requests. Files have their own queue, so that a large one does not delay the charts."""

from __future__ import annotations

import math
import os
import shutil
import tempfile
import time
import uuid
import weakref
from pathlib import Path
from typing import Any, Callable, NamedTuple, SupportsInt
from urllib.parse import quote

from ._errors import SubmarineError
from ._outbox import Outbox, report_loss
from ._transport import Request, Transport

_MAX_STAGED_BYTES = 2 * 1024**3


class Destination:
    """A run on the cluster. Threads and processes that share `creation` get the same run, by its idempotency key."""

    def __init__(self, transport: Transport, creation: Request | None) -> None:
        self.transport = transport
        self._creation = creation
        self._id = "self"
        self._steps: dict[str, int] = {}
        self._given: set[str] = set()
        self._stored_steps: dict[str, int] | None = None
        self.has_new_parameters = False
        self.changed_parameter: str | None = None

    def check_parameters(self) -> None:
        """Raises SubmarineError once if a parameter was refused, because the next metrics belong to another training."""
        if self.has_new_parameters:
            self.has_new_parameters = False
            fields.wait(time.monotonic() + 2)
        key, self.changed_parameter = self.changed_parameter, None
        if key is not None:
            advice = "Start a run for each training with `with submarine.start_run(NAME):`, or log the value as a tag."
            raise SubmarineError("conflict", f"This run has another value for the parameter {key!r}. {advice}")

    def next_step(self, key: str, step: SupportsInt | None) -> int:
        """Returns `step`, or else the step after the key's previous one."""
        number = self._steps.get(key, -1) + 1 if step is None else int(step)
        if abs(number) >= 2**53:
            raise ValueError(f"Step {number} is too large. The limit is 2**53 - 1.")
        self._steps[key] = number
        if step is not None:
            self._given.add(key)
        return number

    def is_counted(self, key: str) -> bool:
        """Whether the key's steps were counted from 0, because the script has given none."""
        return key not in self._given

    def first_free_step(self, key: str) -> int:
        """Returns the step after those that the earlier attempts of this task have logged."""
        if self._stored_steps is None:
            metrics = self.send("GET", "")["metrics"] if self._is_retry() else {}
            self._stored_steps = {name: summary["step"] for name, summary in metrics.items()}
        # Another logger of the run may have the plain key.
        return self._stored_steps.get(f"sdk/{key}", self._stored_steps.get(key, -1)) + 1

    def has_logged(self, key: str) -> bool:
        return key in self._steps

    def first_free_image(self, directory: str) -> int:
        """Like `first_free_step`, for the images in a directory of the run."""
        last, page = -1, {}
        while self._is_retry():
            reply = self.send("GET", "/files", path=directory.rstrip("/"), **page)
            names = [Path(item["path"]).stem for item in reply["items"]]
            last = max([last, *(int(name) for name in names if name.isdecimal())])
            if not reply.get("next_page_token"):
                break
            page = {"page_token": reply["next_page_token"]}
        return last + 1

    def _is_retry(self) -> bool:
        return self.transport.config.is_task and os.environ.get("SUBMARINE_ATTEMPT", "1") != "1"

    def id(self) -> str:
        if creation := self._creation:
            self._id, self._creation = self.transport.send(creation)["id"], None
        return self._id

    def send(self, method: str, path: str, body: Any = None, /, **query: str) -> Any:
        return self.transport.send(Request(method, f"/runs/{self.id()}{path}", body, query))

    def end(self, status: str, end_time: int) -> None:
        # A client that sees the final status expects the final metrics.
        points.wait()
        fields.wait()
        self.send("PATCH", "", {"status": status, "end_time": end_time})


class Entry(NamedTuple):
    run: Destination
    kind: str
    key: str
    value: float | str | None
    step: int = 0
    time: int = 0
    is_counted: bool = False


def _send_entries(entries: list[Entry]) -> None:
    for run in dict.fromkeys(entry.run for entry in entries):
        _send_to_run(run, [entry for entry in entries if entry.run is run])


def _body_of(run: Destination, entries: list[Entry]) -> dict[str, Any]:
    body: dict[str, Any] = {"metrics": [], "params": {}, "tags": {}}
    for _, kind, key, value, step, at, is_counted in entries:
        if kind == "metric":
            first = run.first_free_step(key) if is_counted else 0
            body["metrics"].append({"key": key, "value": value, "step": first + step, "time": at})
        elif kind == "tag":
            body["tags"][key] = value
        elif body["params"].setdefault(key, value) != value:
            run.changed_parameter = key
            report_loss(f"parameter {key!r}", "The value of a parameter cannot be changed.")
    return body


def _send_to_run(run: Destination, entries: list[Entry]) -> None:
    try:
        run.send("POST", "/data", _body_of(run, entries))
    except SubmarineError as error:
        if error.is_temporary:
            raise
        keys = list(dict.fromkeys((entry.kind, entry.key) for entry in entries))
        if error.status in (0, 401, 403, 404, 507):
            return report_loss("to the run", error)
        if len(keys) == 1:
            if entries[0].kind == "parameter" and str(error).startswith("Parameter"):
                run.changed_parameter = entries[0].key
            return report_loss(f"{entries[0].kind} {entries[0].key!r}", error)
        # The cluster rejects a whole batch for one bad key.
        for half in set(keys[: len(keys) // 2]), set(keys[len(keys) // 2 :]):
            _send_to_run(run, [entry for entry in entries if (entry.kind, entry.key) in half])


class Upload:
    """Files for a run. They are copies, because training may overwrite or delete the originals at any time."""

    def __init__(self, run: Destination, path: str, write: Callable[[Path], object], model: str | None) -> None:
        """`write` creates the file or directory that becomes `path`. `model` is the name to register it under."""
        if sum(_staged.copy().values()) > _MAX_STAGED_BYTES and not actions.wait():
            raise SubmarineError("unreachable", "The cluster is unreachable, and 2 GiB of files are waiting already.")
        self._run, self._path, self._model = run, path, model
        self._root = Path(tempfile.mkdtemp(prefix="submarine-"), "content")
        weakref.finalize(self, _unstage, self._root, os.getpid())
        write(self._root)
        self._files = [file for file in (self._root, *self._root.rglob("*")) if file.is_file()]
        self._key = uuid.uuid4().hex
        _staged[self._root] = sum(file.stat().st_size for file in self._files)

    def __call__(self) -> None:
        while self._files:
            path = Path(self._path, self._files[-1].relative_to(self._root)).as_posix()
            if not _attempt(f"file {path}", lambda: self._run.send("PUT", "/file", self._files[-1], path=path)):  # noqa: B023
                self._model = None
            self._files.pop()
        if self._model:
            body = {"from": {"run": self._run.id(), "path": self._path}}
            request = Request("POST", f"/models/{quote(self._model, safe='')}/versions", body, key=self._key)
            _attempt(f"model {self._model}", lambda: self._run.transport.send(request))


def _attempt(what: str, action: Callable[[], object]) -> bool:
    try:
        action()
        return True
    except SubmarineError as error:
        if error.is_temporary:
            raise
        report_loss(what, error)
        return False


def _unstage(root: Path, owner: int) -> None:
    _staged.pop(root, None)
    if os.getpid() == owner:
        shutil.rmtree(root.parent, ignore_errors=True)


def _run_actions(batch: list[Callable[[], object]]) -> None:
    for action in batch:
        action()


_staged: dict[Path, int] = {}
points = Outbox("metric points", _send_entries, batch_size=1000, capacity=200_000)
# Twenty of the longest values fit into the 1 MiB of a request.
fields = Outbox("parameters and tags", _send_entries, batch_size=20, capacity=10_000)
actions = Outbox("files and run updates", _run_actions, batch_size=1, capacity=10_000)


def wait(timeout: float | None = None) -> bool:
    """Waits for all queues, and returns whether their items were handled."""
    deadline = math.inf if timeout is None else time.monotonic() + timeout
    return all([points.wait(deadline), fields.wait(deadline), actions.wait(deadline)])
