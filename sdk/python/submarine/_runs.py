"""Starts and ends runs, also when the process exits."""

from __future__ import annotations

import atexit
import os
import signal
import sys
import threading
from functools import partial
from typing import Literal, Mapping

from ._client import Client, default_client
from ._delivery import Destination, actions, wait
from ._errors import SubmarineError
from ._logger import RunLogger, guarded, now
from ._outbox import Outbox, report_loss, take_loss
from ._transport import Request

Status = Literal["FINISHED", "FAILED", "KILLED"]
_SIGTERM_SECONDS = 5
_open_runs: list[Run] = []
#: The run for data that is logged outside `start_run`. It is a dict, because `setdefault` is atomic.
_implicit: dict[str, Run] = {}
_prepared_pid = 0


class Run(RunLogger):
    """The result of `start_run`. It can be passed to other threads and processes, and used in a `with` statement."""

    def __init__(self, destination: Destination | None) -> None:
        self._target = destination
        self._pid = os.getpid()

    @property
    def id(self) -> str:
        """The run's ID. Waits until the cluster has created the run, and raises SubmarineError if that fails."""
        if not self._target:
            raise SubmarineError("not_configured", "The run has no ID, because you are not logged in to a cluster.")
        return self._target.transport.retry(self._target.id)

    def end(self, status: Status = "FINISHED") -> None:
        """Ends the run, and waits for its data like `flush`. Does nothing if the run has ended already."""
        if self in _open_runs:
            _open_runs.remove(self)
            self._set_status(status)
            wait()

    def __enter__(self) -> Run:
        return self

    def __exit__(self, kind: object, error: BaseException | None, traceback: object) -> None:
        self.end(_status_after(error))

    def _set_status(self, status: Status) -> None:
        if (run := self._target) and self._pid == os.getpid():
            actions.put(partial(run.end, status, now()))

    def _destination(self) -> Destination | None:
        if self._target and _prepared_pid != os.getpid():
            Outbox.patience = self._target.transport.config.patience
            _handle_sigterm()
        return self._target


class ActiveRun(RunLogger):
    """Logs to the newest run that has not ended, or else to the task's run or one that starts on first use."""

    def _destination(self) -> Destination | None:
        for run in _open_runs[-1:] or list(_implicit.values()):
            return run._destination()
        destination = _connect(None)
        return _implicit.setdefault("run", Run(destination))._destination() if destination else None


def start_run(name: str | None = None, *, project: str | None = None, tags: Mapping[str, object] | None = None) -> Run:
    """Starts a run without waiting for the cluster. `log_metric` and the like log to it until it ends.

    `project` is NAME or OWNER/NAME. Your own is created if needed. The default is the task's project, or "default".
    """
    run = Run(_connect({key: str(value) for key, value in (("name", name), ("project", project)) if value}))
    _open_runs.append(run)
    with guarded("the run"):
        if destination := run._destination():
            actions.put(destination.id)
        for key, value in (tags or {}).items():
            run.set_tag(key, value)
    return run


def flush(timeout: float | None = None) -> bool:
    """Waits until the cluster has stored everything that this process has logged.

    Returns False if anything was dropped since the previous call, after `timeout` seconds, or once an outage has
    lasted SUBMARINE_PATIENCE_SECONDS. Sending then continues in the background.
    """
    return wait(timeout) and not take_loss()


def _connect(fields: Mapping[str, str] | None) -> Destination | None:
    try:
        # In a task, only its own token links a run to it.
        in_task = os.environ.get("SUBMARINE_TOKEN", "").startswith("task-")
        transport = (Client(token=os.environ["SUBMARINE_TOKEN"]) if in_task else default_client())._transport
    except (SubmarineError, ValueError) as error:
        report_loss("this run", error)
        return None
    creation = Request("POST", "/runs", {**(fields or {}), "start_time": now()})
    return Destination(transport, None if in_task and fields is None else creation)


def _status_after(error: BaseException | None) -> Status:
    if error is None or (isinstance(error, SystemExit) and not error.code):
        return "FINISHED"
    return "KILLED" if isinstance(error, KeyboardInterrupt) else "FAILED"


def _end_all(status: Status) -> None:
    for run in [*_open_runs, *_implicit.values()]:
        # The cluster ends the runs of a task, and knows its exit code.
        if run._target and not run._target.transport.config.is_task:
            run._set_status(status)


@atexit.register
def _on_exit() -> None:
    is_interactive = hasattr(sys, "ps1")
    _end_all(_status_after(None if is_interactive else getattr(sys, "last_value", None)))


def _handle_sigterm() -> None:
    global _prepared_pid
    if threading.current_thread() is not threading.main_thread():
        return
    _prepared_pid = os.getpid()
    # A DataLoader's worker has a handler in C, which Python does not see.
    data = sys.modules.get("torch.utils.data")
    if signal.getsignal(signal.SIGTERM) == signal.SIG_DFL and not (data and data.get_worker_info()):
        signal.signal(signal.SIGTERM, _on_sigterm)


def _on_sigterm(number: int, frame: object) -> None:
    # Lightning and others call the previous handler from their own, and then go on to save a checkpoint.
    if _restore_sigterm():
        _end_all("KILLED")
        wait(_SIGTERM_SECONDS)
        os.kill(os.getpid(), number)


def _restore_sigterm() -> bool:
    if is_ours := signal.getsignal(signal.SIGTERM) is _on_sigterm:
        signal.signal(signal.SIGTERM, signal.SIG_DFL)
    return is_ours


if hasattr(os, "register_at_fork"):
    os.register_at_fork(after_in_child=_restore_sigterm)
