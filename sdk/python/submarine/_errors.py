"""The SDK's exception, and the warnings that tracking prints instead of raising it."""

from __future__ import annotations

import sys
from contextlib import suppress

_TEMPORARY = {"unreachable", "no_leader", "busy", "outcome_unknown", "node_unreachable", "rate_limited", "too_slow"}
_MAX_WARNINGS = 100
_warned: set[str] = set()


class SubmarineError(Exception):
    """A failed request. `code` is the API's error code, such as "not_found". `status` is the HTTP status, or 0."""

    def __init__(self, code: str, message: str, status: int = 0) -> None:
        super().__init__(code, message, status)
        self.code = code
        self.status = status

    def __str__(self) -> str:
        return str(self.args[1])

    @property
    def is_temporary(self) -> bool:
        """Whether the same request may succeed later."""
        return self.code in _TEMPORARY


def warn(message: str, topic: str | None = None) -> None:
    """Prints one warning for each topic. The module `warnings` is avoided, because its filters can raise."""
    if (topic or message) not in _warned and len(_warned) < _MAX_WARNINGS:
        _warned.add(topic or message)
        with suppress(Exception):
            sys.stderr.write(f"submarine: {message}\n")
