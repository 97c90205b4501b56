"""Makes `fork` wait for the requests of other threads.

A script often starts a run, and then forks a DataLoader's workers. A worker inherits the locks that the background
threads hold at that moment, such as OpenSSL's or an import's, and its own requests would wait for them forever.
"""

from __future__ import annotations

import math
import os
import threading
import time
from contextlib import contextmanager
from typing import Generator

# An older request is waiting for the network or moving a large file, and holds none of these locks.
_MAX_WAIT_SECONDS = 1
# A background thread exits after its last request, and OpenSSL then takes a lock to free that thread's state.
_THREAD_EXIT_SECONDS = 0.05
_deadlines: dict[int, float] = {}
_last_end = -math.inf
_gate = threading.RLock()


@contextmanager
def delaying_forks() -> Generator[None, None, None]:
    """Other threads do not fork until the block ends, or has run for a second."""
    global _last_end
    with _gate:
        _deadlines[threading.get_ident()] = time.monotonic() + _MAX_WAIT_SECONDS
    try:
        yield
    finally:
        _last_end = time.monotonic()
        _deadlines.pop(threading.get_ident(), None)


def _wait_for_requests() -> None:
    _gate.acquire()
    while time.monotonic() < max([*_deadlines.copy().values(), _last_end + _THREAD_EXIT_SECONDS]):
        time.sleep(0.001)


def _reset() -> None:
    global _gate
    _gate = threading.RLock()


if hasattr(os, "register_at_fork"):
    os.register_at_fork(before=_wait_for_requests, after_in_parent=lambda: _gate.release(), after_in_child=_reset)
