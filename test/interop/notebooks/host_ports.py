"""Prints the status that a session on the host's network gives for its own port, the agent's, and a closed one."""

import asyncio
import socket

from session_ports import tunnel


async def status_of(port):
    gateway, editor = socket.socketpair()
    gateway.shutdown(socket.SHUT_WR)
    await tunnel(*await asyncio.open_connection(sock=editor), port, False, lambda: None)
    return gateway.recv(100).split()[1].decode()


with socket.create_server(("127.0.0.1", 7860)):
    print(*(asyncio.run(status_of(port)) for port in (7860, 7460, 7861)))
