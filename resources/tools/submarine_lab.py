"""Runs JupyterLab for a session. Usage: submarine_lab.py HOST PORT IDLE_SECONDS home|code|shared"""

import asyncio
import hmac
import itertools
import os
import subprocess
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from importlib.metadata import version
from pathlib import Path

import psutil
from jupyter_server.auth import IdentityProvider, User
from jupyter_server.base.handlers import APIHandler
from jupyter_server.services.contents.largefilemanager import AsyncLargeFileManager
from jupyterlab.labapp import LabApp
from jupyterlab_server.handlers import LabHandler
from kernelspecs import install_kernelspecs
from tornado import web
from workspace import Workspace, call, digest

host, port, idle_seconds, mode = sys.argv[1], sys.argv[2], int(sys.argv[3]), sys.argv[4]
base_url = f"/sessions/{os.environ['SUBMARINE_EXPERIMENT_ID']}/"
key = digest(os.environ["SUBMARINE_TOKEN"].encode())
workspace = Workspace(Path.home() if mode == "home" else Path("/code"))
syncer = ThreadPoolExecutor(1)
notices = {}

# The page shows the notices, and reports typing and clicking. An open tab alone is not activity.
BANNER = """<script>{
  const bar = document.body.appendChild(Object.assign(document.createElement('div'), { role: 'alert', hidden: true }))
  bar.style = 'position:fixed;z-index:9999;inset:auto 20%% 32px;padding:12px;background:#fde68a;color:#000;font:14px sans-serif'
  let used = false
  for (const type of ['keydown', 'pointerdown', 'wheel']) addEventListener(type, () => (used = true), true)
  setInterval(async () => {
    const asked = fetch('%ssubmarine/notices?used=' + used)
    used = false
    bar.hidden = !(bar.textContent = await (await asked).text())
  }, 3000)
}</script></body>""" % base_url


class GatewayIdentity(IdentityProvider):
    """Accepts only requests from the gateway, which has checked the user and the origin."""

    def get_user(self, handler):
        headers = handler.request.headers
        if hmac.compare_digest(headers.get("submarine-key", "").encode(), key.encode()):
            return User(headers["submarine-user"], initials=headers["submarine-user"][:2].upper())

    def is_token_authenticated(self, handler):
        return self.get_user(handler) is not None


def sync_now(scans):
    try:
        # A home volume retains its files by itself, and may have many notebooks from other projects.
        if scans and mode != "home":
            with suppress(OSError):
                workspace.scan()
        notices["sync"] = " ".join(workspace.sync()[:3])
    except Exception as error:
        notices["sync"] = f"Notebooks are saved only on this node for now: {error}"


async def sync(timeout=10, scans=False):
    """Continues in the background after the timeout, so that an agent that hangs never blocks a local save."""
    done, _ = await asyncio.wait([asyncio.wrap_future(syncer.submit(sync_now, scans))], timeout=timeout)
    if not done:
        notices["sync"] = "Notebooks are saved only on this node for now: the cluster is slow to respond."


class SyncedContents(AsyncLargeFileManager):
    """A save returns when the cluster has the notebook, or when the page has a notice that it does not."""

    async def save(self, model, path=""):
        result = await super().save(model, path)
        if path.endswith(".ipynb") and model.get("chunk", -1) == -1:
            workspace.saved.add(path.strip("/"))
            await sync()
        return result

    async def rename_file(self, old_path, new_path):
        await super().rename_file(old_path, new_path)
        if old_path != new_path:
            workspace.move(old_path.strip("/"), new_path.strip("/"))

    async def delete_file(self, path):
        await super().delete_file(path)
        workspace.move(path.strip("/"), None)


class Activity:
    """Work is a busy kernel, output, input in the page, an open SSH or exec shell, or a process that uses a CPU."""

    def __init__(self):
        self.last = time.time()
        self.is_warned = False

    def observe(self, server):
        kernels = [server.kernel_manager.get_kernel(one) for one in server.kernel_manager.list_kernel_ids()]
        terminals = getattr(server.web_app.settings.get("terminal_manager"), "terminals", {}).values()
        others = [one.info for one in psutil.process_iter(["cpu_percent", "environ", "ppid"]) if one.pid != os.getpid()]
        if (
            any(getattr(one, "execution_state", None) == "busy" for one in kernels)
            or any(one["ppid"] == 0 and "SUBMARINE_SHELL" in (one["environ"] or {}) for one in others)
            or sum(one["cpu_percent"] or 0 for one in others) > 10
        ):
            self.last = time.time()
        for one in (*kernels, *terminals):
            if getattr(one, "last_activity", None):
                self.last = max(self.last, one.last_activity.timestamp())

    async def check(self, server):
        self.observe(server)
        left = max(0 if self.is_warned else 1, round(self.last + idle_seconds - time.time()))
        is_due = left <= min(600, idle_seconds / 2)
        notices["idle"] = is_due and f"This session is idle and stops in {left} s. Click anywhere to keep it running."
        if is_due != self.is_warned or not left:
            await asyncio.to_thread(call, "PUT", "idle", {"stops_in_seconds": left if is_due else None})
            self.is_warned = is_due


activity = Activity()


class Notices(APIHandler):
    @web.authenticated
    def get(self):
        if self.get_argument("used", "") == "true":
            activity.last = time.time()
        self.finish(" ".join(filter(None, notices.values())))


async def save_open_documents(server):
    """jupyter-collaboration saves only after a pause, which never comes while a cell prints its progress."""
    with suppress(Exception):
        (extension,) = server.extension_manager.extension_apps["jupyter_server_ydoc"]
        for room in list(extension.ywebsocket_server.rooms.values()):
            pending = getattr(room, "_saving_document", None)
            if pending and not pending.done() and (saving := room._save_to_disc()):
                await asyncio.wait([saving])


def save_before_exit(server):
    cleanup = server.cleanup_extensions

    async def save_and_cleanup():
        await save_open_documents(server)
        await sync(scans=True)
        await cleanup()

    server.cleanup_extensions = save_and_cleanup


async def watch(server):
    for turn in itertools.count(1):
        await sync(None, scans=turn % 20 == 0)
        await asyncio.sleep(3)
        if turn % 40 == 0:
            await save_open_documents(server)
        with suppress(Exception):
            await activity.check(server)


def extend_page():
    render, prepare = LabHandler.render_template, LabHandler.prepare

    async def prepare_page(self):
        await prepare(self)
        # The page may be for a notebook that was added a moment ago.
        await sync()

    LabHandler.prepare = prepare_page
    LabHandler.render_template = lambda *args, **values: render(*args, **values).replace("</body>", BANNER)


def fix_progress_bars():
    """jupyter-server-nbmodel 0.2.9 cuts a cell's output at a character index, but pycrdt counts UTF-8 bytes.

    A bar such as tqdm's then ends the cell's output with a panic. Remove this when the two agree.
    """
    from pycrdt import Doc, Text

    delete = Text.__delitem__

    def delete_characters(text, key):
        # Other callers already pass byte offsets.
        if sys._getframe(1).f_code.co_name == "_output_hook":
            key = slice(len(str(text)[: key.start].encode()), None)
        delete(text, key)

    Doc()["probe"] = probe = Text("█")
    if len(probe) > 1 and version("jupyter-server-nbmodel") == "0.2.9":
        Text.__delitem__ = delete_characters


def main():
    temporary = install_kernelspecs()
    os.chdir(workspace.root)
    # Python ignores this directory unless it exists when a kernel starts, so the first `%pip install` would seem to fail.
    with suppress(OSError):
        subprocess.run(["python3", "-Sc", "import os, site; os.makedirs(site.getusersitepackages(), exist_ok=True)"])
    # Announcements would contact the internet.
    (temporary / "labconfig").mkdir()
    disabled = '{"disabledExtensions": {"@jupyterlab/apputils-extension:announcements": true}}'
    (temporary / "labconfig/page_config.json").write_text(disabled)
    os.environ["JUPYTER_CONFIG_PATH"] = str(temporary)
    os.environ.setdefault("SHELL", "/bin/bash" if os.path.exists("/bin/bash") else "/bin/sh")
    options = {
        "ServerApp.ip": host,
        "ServerApp.port": port,
        "ServerApp.port_retries": 0,
        "ServerApp.base_url": base_url,
        "ServerApp.root_dir": workspace.root,
        "ServerApp.allow_remote_access": True,
        "ServerApp.log_level": "WARN",
        "ServerApp.identity_provider_class": "__main__.GatewayIdentity",
        "ServerApp.contents_manager_class": "__main__.SyncedContents",
        "IdentityProvider.token": "",
        "LabApp.extension_manager": "readonly",
        "LabApp.log_level": "WARN",
        "FileIdExtension.log_level": "WARN",
        "YDocExtension.log_level": "WARN",
        # On the host's network, other users could read the output of kernels from their TCP ports.
        "KernelManager.transport": "ipc",
        # A document stays loaded without a browser, so that it receives the output of running cells.
        "YDocExtension.document_cleanup_delay": None,
        "YDocExtension.document_save_delay": 10,
        "SQLiteYStore.db_path": temporary / "updates.db",
        "BaseFileIdManager.db_path": temporary / "files.db",
    }
    extend_page()
    with suppress(ImportError):
        fix_progress_bars()
    server = LabApp.initialize_server(["--no-browser", *(f"--{name}={value}" for name, value in options.items())])
    # Otherwise the reply to a widget's message marks a kernel as idle while its cell still runs. None is a restart.
    server.kernel_manager.track_message_type = lambda name: name in ("execute_request", None)
    # A login shell would reset PATH, and lose the kernels.
    server.web_app.settings["terminal_manager"].shell_command = [os.environ["SHELL"]]
    server.web_app.add_handlers(".*", [(base_url + "submarine/notices", Notices)])
    save_before_exit(server)
    server.io_loop.add_callback(watch, server)
    server.start()


main()
