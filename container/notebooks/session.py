"""The part of a session that is the same for every editor: notebook sync, the idle stop, and notices for the page.

An editor's program gets these arguments: HOST PORT IDLE_SECONDS home|code|shared
"""

from __future__ import annotations

import asyncio
import hmac
import itertools
import json
import os
import re
import shutil
import sys
import time
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from pathlib import Path
from typing import Any

import psutil

import session_ports
from workspace import Workspace, call, digest
from workspace_setup import WorkspaceSetup

host, port, idle_seconds, mode = sys.argv[1], int(sys.argv[2]), int(sys.argv[3]), sys.argv[4]
base_url = f"/sessions/{os.environ['SUBMARINE_EXPERIMENT_ID']}/"
page_scripts = Path(__file__).with_name("session-page")
workspace = Workspace(Path.home() if mode == "home" else Path("/code"))
# A scan finds the notebooks that JupyterLab did not save. Only a session on a compute cluster would lose them.
may_scan = mode != "home" and "SUBMARINE_WORKSPACE" not in os.environ
# The page shows each text until the user dismisses its key.
notices: dict[str, str | bool | None] = {}
open_ports = []
_partitions = psutil.disk_partitions(all=True) if mode == "home" else []
if _mounts := [one.mountpoint for one in _partitions if one.mountpoint.startswith("/code/")]:
    notices["mounts"] = f"Mounts with a relative target are outside your home directory: {', '.join(_mounts[:5])}"

_key = digest(os.environ["SUBMARINE_TOKEN"].encode()).encode()
_syncer = ThreadPoolExecutor(1)
# Servers such as Dash and Gunicorn would try to listen on the port of the editor.
os.environ.pop("PORT", None)
os.environ.setdefault("SHELL", "/bin/bash" if os.path.exists("/bin/bash") else "/bin/sh")


def _provide_git():
    """Small images lack git. The directory is on the PATH of terminals and of SSH (session_packages.py)."""
    if not shutil.which("git"):
        for program in Path(sys.prefix, "bin").glob("git*"):
            with suppress(OSError):
                Path("/tmp/submarine-session/bin", program.name).symlink_to(program)


def _prepare_volume():
    setup = WorkspaceSetup(
        workspace.root, json.loads(os.environ["SUBMARINE_WORKSPACE"]), os.environ["SUBMARINE_EXPERIMENT_ID"]
    )
    _unreported.append((setup, setup.run()))
    workspace.scanned_at = time.time()
    # The sync would otherwise bring these back from their stored versions.
    for path in setup.deleted:
        if path.endswith(".ipynb"):
            workspace.move(path, None)
    # The CLI shows the report as soon as the editor is ready. If this fails, the next sync sends it.
    with suppress(Exception):
        _report()


def _report():
    for setup, report in list(_unreported):
        notices["workspace"] = " ".join(json.loads(call("PUT", "report", report))["items"])
        _unreported.clear()
        setup.mark_reported()


_unreported = []
_provide_git()
if "SUBMARINE_WORKSPACE" in os.environ:
    _prepare_volume()


def is_from_gateway(key: str) -> bool:
    """Checks the Submarine-Key header of a request. The gateway sends it after it has checked the user and the origin."""
    return hmac.compare_digest(key.encode(), _key)


def page_status(is_used: bool) -> dict[str, Any]:
    """Returns the JSON for session-page/notices.js. `is_used` tells that the user has typed or clicked."""
    if is_used:
        activity.touch()
    shown = {key: text for key, text in dict(notices).items() if text}
    # Higher ports are mostly internal ones, such as those of kernels, torchrun and Ray.
    shown |= {
        f"port-{one}": f"A program listens on port {one}." for one in open_ports[:8] if one < 10_000 and one != port
    }
    return {"notices": shown, "replaced": dict(workspace.replaced), "ports": open_ports}


async def serve_port(reader: asyncio.StreamReader, writer: asyncio.StreamWriter, app_port: int) -> None:
    """Takes over a connection on which the gateway has requested submarine/ports/PORT."""
    with closing(writer):
        await session_ports.tunnel(reader, writer, app_port, host == "0.0.0.0", activity.touch)


def _sync(scans):
    try:
        if scans and may_scan:
            with suppress(OSError):
                workspace.scan()
        notices["sync"] = " ".join(workspace.sync()[:3])
        _report()
    except Exception as error:
        notices["sync"] = f"Notebooks are saved only on this node for now: {error}"


async def sync(timeout: float | None = 10, scans: bool = False) -> None:
    """Continues in the background after the timeout, so that an agent that hangs never blocks a local save."""
    if timeout and not scans and notices.get("sync"):
        # The page already says that notebooks are not synced, so a save need not wait to find out.
        timeout = 1
    done, _ = await asyncio.wait([asyncio.wrap_future(_syncer.submit(_sync, scans))], timeout=timeout)
    if not done:
        notices["sync"] = "Notebooks are saved only on this node for now: the cluster is slow to respond."


def sync_before_exit() -> None:
    """A file that is missing now must not come back in the next session."""
    workspace.missing_seconds = 0
    _syncer.submit(_sync, scans=True).result()


class Activity:
    """Work is a busy kernel, output, input in the page or an app, an SSH or exec shell, or CPU use."""

    def __init__(self) -> None:
        self.last = self.observed = time.time()
        self.is_warned = False

    def touch(self) -> None:
        self.last = time.time()

    def observe(self, times: Iterable[float]) -> None:
        # The user could not work while the node had paused the session.
        if time.time() - self.observed > 60:
            self.last = time.time()
        self.observed = time.time()
        others = [one.info for one in psutil.process_iter(["cpu_percent", "environ", "ppid"]) if one.pid != os.getpid()]
        has_shell = any(one["ppid"] == 0 and "SUBMARINE_SHELL" in (one["environ"] or {}) for one in others)
        if has_shell or sum(one["cpu_percent"] or 0 for one in others) > 10:
            self.last = time.time()
        # Linux updates the time of a terminal's device when a program writes to it.
        with suppress(OSError):
            times = [*times, *(terminal.stat().st_mtime for terminal in Path("/dev/pts").glob("[0-9]*"))]
        self.last = max([self.last, *times])

    async def check(self) -> None:
        left = max(0 if self.is_warned else 1, round(self.last + idle_seconds - time.time()))
        is_due = left <= min(600, idle_seconds / 2)
        ending = "gives up its GPU" if os.environ.get("NVIDIA_VISIBLE_DEVICES", "").startswith("GPU-") else "stops"
        notices["idle"] = (
            is_due and f"This session is idle and {ending} in {left} s. Click anywhere to keep it running."
        )
        if not left:
            # A suspended session can be ended without running again.
            await sync(scans=True)
        if is_due != self.is_warned or not left:
            await asyncio.to_thread(call, "PUT", "idle", {"stops_in_seconds": left if is_due else None})
            self.is_warned = is_due
        if not left:
            # If it is suspended and resumed, it gets a whole idle period.
            self.touch()


activity = Activity()


def _cgroup_number(pattern, *names):
    for name in names:
        with suppress(OSError):
            if found := re.search(pattern, Path("/sys/fs/cgroup", name).read_text(), re.MULTILINE):
                return int(found[1])
    return 0


def memory_limit() -> int:
    """Returns the container's limit in bytes, or 0 if it has none."""
    return _cgroup_number(r"^(\d{1,15})$", "memory.max", "memory/memory.limit_in_bytes")


def check_memory() -> None:
    kills = _cgroup_number(r"^oom_kill (\d+)", "memory.events", "memory/memory.oom_control")
    if not kills or f"memory-{kills}" in notices:
        return
    notices.update({key: None for key in notices if key.startswith("memory-")})
    notices[f"memory-{kills}"] = (
        f"A kernel or another process was killed, because the session ran out of memory (limit: {memory_limit() / 2**30:.3g} GiB). "
        "Shut down kernels that you do not need, or start the session again with a larger --memory."
    )


async def _keep_synced():
    # Collaboration saves after every pause in typing, and each stored version pushes an older one out of the history.
    seconds = 10 if mode == "shared" else 3
    for turn in itertools.count(1):
        await sync(None, scans=turn % (60 // seconds) == 0)
        await asyncio.sleep(seconds)


async def _observe(activity_times):
    while True:
        await asyncio.sleep(2)
        check_memory()
        left = workspace.stops_in_seconds
        notices["gpus"] = bool(left) and f"This session's GPUs are unused. It stops in {left} s, unless you use them."
        with suppress(Exception):
            open_ports[:] = await asyncio.to_thread(session_ports.open_ports)
        # The agent may be restarting. The next turn tries again.
        with suppress(Exception):
            activity.observe(activity_times())
            await activity.check()


async def watch(activity_times: Callable[[], Iterable[float]] = list) -> None:
    """Runs until it is cancelled. `activity_times` returns the times of the editor's own activity, in seconds since 1970."""
    await asyncio.gather(_keep_synced(), _observe(activity_times))
