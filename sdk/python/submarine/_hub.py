"""Imports models from the Hugging Face Hub. An agent downloads the files for as long as its client keeps asking."""

from __future__ import annotations

import os
import sys
import time
from dataclasses import replace
from pathlib import Path
from typing import Any
from urllib.parse import quote

from ._errors import SubmarineError, warn
from ._transport import Request, Transport

_SHOW_SECONDS = 10


def import_model(cluster: Transport, name: str, fields: dict[str, Any]) -> dict[str, Any]:
    defaults = {"token": _saved_token(), "hub": None if cluster.config.is_task else os.environ.get("HF_ENDPOINT")}
    body = {key: value for key, value in {**defaults, **fields}.items() if value}
    request = Request("POST", f"/models/{quote(name, safe='')}/imports", body)
    status, shown_at = _poll(cluster, request), time.monotonic()
    while not status["version"]:
        if time.monotonic() - shown_at >= _SHOW_SECONDS:
            shown_at = time.monotonic()
            sys.stderr.write(f"submarine: {body['source']}: {_progress(status)}\n")
        try:
            # Only this agent has the partial files, so it gets time to restart.
            status = _poll(Transport(replace(cluster.config, addresses=[cluster._address])), request)
        except SubmarineError as error:
            if error.code != "unreachable":
                raise
            warn(f"{error} Switching to another agent.")
            status = _poll(cluster, request)
    return dict(status["version"])


def _poll(agent: Transport, request: Request) -> Any:
    return agent.retry(lambda: agent.send(request))


def _progress(status: dict[str, Any]) -> str:
    total = f"{status['total_bytes'] / 2**20:,.0f} MiB"
    if "replicated_bytes" in status:
        return f"Storing a second copy: {status['replicated_bytes'] / 2**20:,.0f} of {total}"
    label = "Waiting for the hub's rate limit" if status.get("rate_limited") else "Downloading"
    return f"{label}: {status['bytes'] / 2**20:,.0f} of {total}, {status.get('bytes_per_second', 0) / 2**20:.1f} MiB/s"


def _saved_token() -> str:
    """Looks where huggingface_hub does."""
    env = os.environ.get
    home = env("HF_HOME") or Path(env("XDG_CACHE_HOME") or "~/.cache", "huggingface")
    file = Path(env("HF_TOKEN_PATH") or Path(home, "token")).expanduser()
    return (env("HF_TOKEN") or (file.read_text() if os.access(file, os.R_OK) else "")).strip()
