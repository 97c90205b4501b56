"""Serves one route with the standard library, so that an environment for training needs no web framework."""

from __future__ import annotations

import json
import os
import re
import time
import traceback
from argparse import Namespace
from typing import Any

import model_server
from model_server import Refusal, plain, summary


def error_body(path: str, status: int, message: str) -> dict[str, Any]:
    """Returns an error in the form of MLflow's or OpenAI's API."""
    if path == "/invocations":
        return {"error_code": "BAD_REQUEST" if status < 500 else "INTERNAL_ERROR", "message": message}
    return {"error": {"message": message, "type": "invalid_request_error" if status < 500 else "server_error"}}


def model_list(name: str) -> dict[str, Any]:
    return {"object": "list", "data": [{"id": name, "object": "model", "created": 0, "owned_by": "submarine"}]}


def exit_if_gpu_failed(error: Exception) -> None:
    """After such an error, the process can no longer use the GPU. The cluster starts a new replica."""
    if re.match(r"(\w+: )?CUDA error", str(error)):
        os._exit(1)


class Handler(model_server.Handler):
    server: Server  # ty: ignore[incompatible-mutable-override]
    # The headers and the body go into one packet.
    wbufsize = -1

    def handle_expect_100(self) -> bool:
        super().handle_expect_100()
        self.wfile.flush()
        return True

    def respond(self) -> None:
        status, body, path = 200, None, self.path.split("?")[0]
        try:
            body = self.read_body()
            reply = self.route(path, body)
            text = reply if isinstance(reply, str) else json.dumps(reply, default=plain, allow_nan=False)
        except Exception as error:
            status, message = getattr(error, "status", 500), str(error)
            if not isinstance(error, Refusal):
                traceback.print_exc()
                exit_if_gpu_failed(error)
                message = f"The model failed on this input. {summary(error, 500)}"
            reply = error_body(path, status, message)
            text = json.dumps(reply)
        data = text.encode()
        self.send_response(status)
        self.send_header("Content-Type", "text/plain; charset=utf-8" if text is reply else "application/json")
        self.send_header("Content-Length", str(len(data)))
        if body is None:
            self.send_header("Connection", "close")
        self.end_headers()
        self.wfile.write(data)
        self.wfile.flush()

    def route(self, path: str, body: bytearray) -> Any:
        route = self.server.route
        if self.command == "POST" and path == route.path:
            return route(body, self.headers)
        if path in ("/health", "/ping"):
            return {"status": "ok"}
        if path == "/v1/models":
            return model_list(self.server.name)
        raise Refusal(f"This model does not serve {self.command} {path[:100]}. Use POST {route.path}.", 404)


class Server(model_server.Server):
    """`route` has a `path`. It is called with a request's body and headers, and returns a text or a value for JSON."""

    def __init__(self, options: Namespace, route: Any) -> None:
        super().__init__((options.host, options.port), None, {})
        self.RequestHandlerClass, self.name, self.route = Handler, options.name, route

    def run(self) -> None:
        try:
            self.serve_forever()
        finally:
            self.socket.close()
            while self.busy:
                time.sleep(0.02)
