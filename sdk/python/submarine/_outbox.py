"""Bounded queues that background threads send to the cluster.

A queue has a thread only while it has items. The thread is not a daemon, so Python waits for it at exit, also in
multiprocessing's workers, which skip `atexit`. No method waits for a lock, so signal handlers can log too.
"""

from __future__ import annotations

import itertools
import math
import os
import threading
import time
from collections import deque
from contextlib import suppress
from typing import Callable, Generic, TypeVar

from ._errors import SubmarineError, warn

T = TypeVar("T")
_BATCH_SECONDS = 0.2
_has_lost = False


def report_loss(what: str, cause: object) -> None:
    """Warns once that something was not logged, and makes the next `flush` return False."""
    global _has_lost
    _has_lost = True
    warn(f"Cannot log {what}: {cause}", topic=what)


def take_loss() -> bool:
    """Returns whether anything was lost since the previous call."""
    global _has_lost
    has_lost, _has_lost = _has_lost, False
    return has_lost


def _is_exiting() -> bool:
    return not threading.main_thread().is_alive()


class Outbox(Generic[T]):
    """Passes items to `send` in order. After a temporary error, `send` gets the same batch again."""

    #: How long an outage can delay `wait` and the exit, in seconds.
    patience = 60.0
    _exit_deadline = math.inf

    def __init__(self, name: str, send: Callable[[list[T]], None], batch_size: int, capacity: int) -> None:
        self._name, self._send, self._batch_size, self._capacity = name, send, batch_size, capacity
        self._reset()
        if hasattr(os, "register_at_fork"):
            os.register_at_fork(after_in_child=self._reset)

    def _reset(self) -> None:
        self._items: deque[tuple[int, T]] = deque(maxlen=self._capacity)
        self._numbers = itertools.count()
        self._done = -1
        self._failing_since = math.inf
        self._busy = threading.Lock()

    def put(self, item: T) -> None:
        """Adds an item. A full queue drops its oldest one."""
        if threading.current_thread().daemon and _is_exiting():
            return  # Otherwise a monitoring thread could delay the exit forever.
        if len(self._items) == self._capacity:
            report_loss(f"the oldest {self._name}", f"More than {self._capacity:,} are waiting to be sent.")
        self._items.append((next(self._numbers), item))
        if not self._busy.acquire(blocking=False):
            return
        # Python does not wait for a thread that an `atexit` function starts.
        if not (_is_exiting() and threading.current_thread() is threading.main_thread()):
            with suppress(RuntimeError):
                return threading.Thread(target=self._drain, name="submarine", daemon=False).start()
        self._drain()

    def wait(self, deadline: float = math.inf) -> bool:
        """Waits for the items that were added so far. Returns False at `deadline` (monotonic), or in a long outage."""
        mark = next(self._numbers)
        while (self._items or self._busy.locked()) and self._done < mark:
            if time.monotonic() > min(deadline, self._failing_since + self.patience):
                return False
            time.sleep(0.01)
        return True

    def _drain(self) -> None:
        while True:
            if 0 < len(self._items) < self._batch_size and not _is_exiting():
                time.sleep(_BATCH_SECONDS)
            if batch := [self._items.popleft() for _ in range(min(len(self._items), self._batch_size))]:
                self._deliver([item for _, item in batch])
                self._done = batch[-1][0]
                continue
            self._busy.release()
            if not self._items or not self._busy.acquire(blocking=False):
                return

    def _deliver(self, batch: list[T]) -> None:
        pause = 0.05
        while (started := time.monotonic()) < Outbox._exit_deadline:
            try:
                self._send(batch)
            except Exception as error:
                if isinstance(error, SubmarineError) and error.is_temporary:
                    self._note_outage(started, error)
                    time.sleep(pause := min(2 * pause, 2))
                    continue
                report_loss(self._name, error)
            self._failing_since = Outbox._exit_deadline = math.inf
            return
        report_loss(f"the remaining {self._name}", "The cluster is still unreachable.")

    def _note_outage(self, started: float, error: SubmarineError) -> None:
        self._failing_since = min(self._failing_since, started)
        if _is_exiting():
            Outbox._exit_deadline = min(Outbox._exit_deadline, started + self.patience)
            warn(f"{error} Retrying for up to {self.patience:g} s before exiting.", topic="exit")
        elif time.monotonic() > self._failing_since + 3:
            warn(f"{error} Retrying in the background.", topic="outage")
