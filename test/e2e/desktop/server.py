#!/usr/bin/python3
"""Stands in for TensorBoard (a page, a download and a WebSocket) and for a model server that echoes."""

import base64, hashlib, sys
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer


class Handler(BaseHTTPRequestHandler):
    def answer(self, body):
        self.wfile.write(b"HTTP/1.0 200 OK\r\ncontent-type: text/html\r\n\r\n" + body)

    def do_GET(self):
        if key := self.headers["sec-websocket-key"]:
            digest = hashlib.sha1(f"{key}258EAFA5-E914-47DA-95CA-C5AB0DC85B11".encode()).digest()
            head = b"HTTP/1.1 101 OK\r\nconnection: upgrade\r\nupgrade: websocket\r\nsec-websocket-accept: "
            self.wfile.write(head + base64.b64encode(digest) + b"\r\n\r\n\x81\x02hi")
            self.rfile.read(1)
        elif self.path.endswith("/file"):
            self.answer(b"weights")
        else:
            self.answer(f"<h1>Hello {self.headers['submarine-user']}</h1><a href=file download>Download</a>".encode())

    def do_POST(self):
        self.answer(self.rfile.read(int(self.headers["content-length"])))
        if self.path == "/endless":
            self.rfile.read(1)


ThreadingHTTPServer((sys.argv[-3], int(sys.argv[-2])), Handler).serve_forever()
