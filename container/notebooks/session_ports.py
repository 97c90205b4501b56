"""Connects the gateway to the web apps in a session. agent/gateway/sessions/apps.ts is the other end.

The gateway requests submarine/ports/PORT from the editor. After the status 101, that connection leads to the port.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress

import psutil

_LOOPBACKS = {"0.0.0.0": ["127.0.0.1"], "::": ["::1", "127.0.0.1"]}
# An open tab answers the pings of a WebSocket by itself, with frames up to this size.
_MAX_PONG_BYTES = 16


def _listeners():
    """A socket has no PID if its process is outside the container. The UID would not tell a guest from the owner."""
    return {one for one in psutil.net_connections("tcp") if one.status == psutil.CONN_LISTEN}


def open_ports() -> list[int]:
    """Returns the TCP ports on which the session's own processes listen, in ascending order."""
    return sorted({one.laddr.port for one in _listeners() if one.pid})


async def _connect(hosts, port):
    for host in hosts:
        with suppress(OSError, asyncio.TimeoutError):
            return await asyncio.wait_for(asyncio.open_connection(host, port), 10)
    raise ConnectionRefusedError


async def _connect_to_own(port):
    """On the host's network, the pages of another user's server must not get the session's origin."""
    found = {one for one in await asyncio.to_thread(_listeners) if one.laddr.port == port}
    own = next((one for one in found if one.pid), None)
    if not own:
        raise PermissionError if found else ConnectionRefusedError
    reader, writer = await _connect(_LOOPBACKS.get(own.laddr.ip, [own.laddr.ip]), port)
    # No other user can have taken the address while the session has held it.
    if any(one.pid and one.laddr == own.laddr for one in await asyncio.to_thread(_listeners)):
        return reader, writer
    writer.close()
    raise ConnectionRefusedError


async def copy(
    reader: asyncio.StreamReader, writer: asyncio.StreamWriter, on_use: Callable[[], None] = lambda: None
) -> None:
    """Copies until the reader ends or a connection fails."""
    with suppress(OSError):
        while chunk := await reader.read(2**16):
            if len(chunk) > _MAX_PONG_BYTES:
                on_use()
            writer.write(chunk)
            await writer.drain()


async def tunnel(
    reader: asyncio.StreamReader,
    writer: asyncio.StreamWriter,
    port: int,
    has_own_network: bool,
    on_use: Callable[[], None],
) -> None:
    """Answers the gateway's request: with 502 if the port is closed, and with 409 if it is not the session's."""
    try:
        from_app, to_app = await (_connect(["127.0.0.1", "::1"], port) if has_own_network else _connect_to_own(port))
    except OSError as error:
        status = b"409 Conflict" if isinstance(error, PermissionError) else b"502 Bad Gateway"
        writer.write(b"HTTP/1.1 %s\r\ncontent-length: 0\r\n\r\n" % status)
        return
    writer.write(b"HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: tcp\r\n\r\n")
    sending = asyncio.create_task(copy(reader, to_app, on_use))
    # Closing ends the response too, so an app notices when the browser has left.
    sending.add_done_callback(lambda _: to_app.close())
    try:
        await copy(from_app, writer)
    finally:
        sending.cancel()
