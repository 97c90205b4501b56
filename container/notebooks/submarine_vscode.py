"""Runs VS Code (code-server) for a session. See session.py for the arguments.

code-server has no base URL and cannot check the gateway's key. It listens on a private socket, and this program relays
to it. The gateway opens a connection for each request, so only the first request of a connection is rewritten.
"""

import asyncio
import io
import json
import os
import signal
import sys
import tempfile
from contextlib import suppress
from http.client import HTTPException, parse_headers
from pathlib import Path
from urllib.parse import unquote

import session
from session_ports import copy

temporary = Path(tempfile.mkdtemp(prefix="vscode-"))
socket = temporary / "socket"
# The chat needs an account at GitHub.
FIRST_SETTINGS = {"chat.disableAIFeatures": True, "workbench.secondarySideBar.defaultVisibility": "hidden"}
NOTICES_SCRIPT = b'<script src="submarine/notices.js"></script>'


def respond(writer, status, body=b"", content_type="text/plain"):
    head = (
        f"HTTP/1.1 {status}\r\ncontent-type: {content_type}\r\ncontent-length: {len(body)}\r\nconnection: close\r\n\r\n"
    )
    writer.write(head.encode() + body)


async def copy_response(from_editor, writer, path):
    if path == "/":
        head, _, body = (await from_editor.read()).partition(b"\r\n\r\n")
        kept = [line for line in head.split(b"\r\n") if not line.lower().startswith(b"content-length:")]
        return writer.write(b"\r\n".join([*kept, b"", body + NOTICES_SCRIPT]))
    if "vscode-remote-resource" in unquote(path):
        # This route serves any file, such as another user's HTML, which must not run on the session's origin.
        writer.write(await from_editor.readline() + b"content-security-policy: sandbox\r\n")
    await copy(from_editor, writer)


async def relay(reader, writer, method, target, headers):
    from_editor, to_editor = await asyncio.open_unix_connection(socket)
    path = target.partition("?")[0] if "upgrade" not in headers else ""
    if path == "/":
        await session.sync()
    # An HTTP/1.0 response is not chunked, so the script can be appended to the page.
    lines = [f"{method} {target} HTTP/1.{0 if path == '/' else 1}"]
    lines += [f"{name}: {value}" for name, value in headers.items() if name.lower() != "submarine-key"]
    to_editor.write("\r\n".join([*lines, "", ""]).encode("latin-1"))
    copies = [asyncio.create_task(one) for one in (copy(reader, to_editor), copy_response(from_editor, writer, path))]
    await asyncio.wait(copies, return_when=asyncio.FIRST_COMPLETED)
    for one in copies:
        one.cancel()
    to_editor.close()


async def answer(reader, writer):
    first, _, rest = (await asyncio.wait_for(reader.readuntil(b"\r\n\r\n"), 30)).partition(b"\r\n")
    method, target, _ = first.decode("latin-1").split(" ")
    headers = parse_headers(io.BytesIO(rest))
    target = target.removeprefix(session.base_url[:-1])
    path, _, query = target.partition("?")
    if path == "/api":
        respond(writer, "200 OK" if socket.exists() else "503 Service Unavailable")
    elif not session.is_from_gateway(headers.get("submarine-key", "")):
        respond(writer, "403 Forbidden")
    elif path == "/submarine/status":
        respond(writer, "200 OK", json.dumps(session.page_status(query == "used=true")).encode(), "application/json")
    elif path.startswith("/submarine/ports/"):
        await session.serve_port(reader, writer, int(path.rpartition("/")[2]))
    elif path == "/submarine/notices.js":
        respond(writer, "200 OK", (session.page_scripts / "notices.js").read_bytes(), "text/javascript")
    else:
        if "upgrade" not in headers:
            del headers["connection"]
            headers["connection"] = "close"
        await relay(reader, writer, method, target, headers)


async def on_connection(reader, writer):
    # A malformed or abandoned request only loses its connection.
    with suppress(OSError, EOFError, ValueError, HTTPException, asyncio.LimitOverrunError):
        await answer(reader, writer)
    writer.close()


def start_editor():
    # The user's own config.yaml could make it listen on a port.
    config = temporary / "config.yaml"
    config.write_text("auth: none\n")
    data = Path.home() / ".local/share/code-server"
    # A full volume must not stop the start, because the user cleans it up here.
    with suppress(OSError):
        (data / "User").mkdir(parents=True, exist_ok=True)
        with (data / "User/settings.json").open("x") as settings:
            json.dump(FIRST_SETTINGS, settings, indent=2)
    options = ["--config", config, "--socket", socket, "--session-socket", temporary / "cli", "--user-data-dir", data]
    options += [
        "--extensions-dir",
        data / "extensions",
        "--disable-telemetry",
        "--disable-update-check",
        "--log",
        "warn",
    ]
    options += ["--disable-workspace-trust", "--disable-getting-started-override", "--ignore-last-opened"]
    # On the host's network, the proxy would show the servers of other users on the session's origin.
    options += [] if session.host == "0.0.0.0" else ["--disable-proxy"]
    # Without VSCODE_CLI, it takes its environment from a login shell, which resets PATH and loses the kernels.
    env = os.environ | {"VSCODE_CLI": "1"}
    program = [Path(sys.prefix, "bin/node"), Path(sys.prefix, "share/code-server")]
    return asyncio.create_subprocess_exec(
        *program, *options, session.workspace.root, env=env, cwd=session.workspace.root
    )


async def main():
    # VS Code reports no saves, so only a scan gives its new notebooks a history.
    session.may_scan = session.mode != "home"
    editor = await start_editor()
    asyncio.get_running_loop().add_signal_handler(signal.SIGTERM, editor.terminate)
    await asyncio.start_server(on_connection, session.host, session.port)
    watching = asyncio.create_task(session.watch())
    code = await editor.wait()
    watching.cancel()
    session.sync_before_exit()
    return code if code >= 0 else 128 - code


sys.exit(asyncio.run(main()))
