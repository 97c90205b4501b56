"""HTTP requests with failover and retries. Each has its own connection, so threads and forks share no socket."""

from __future__ import annotations

import errno
import json
import re
import ssl
import time
import uuid
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, field
from http.client import HTTPConnection, HTTPException, HTTPResponse, IncompleteRead
from pathlib import Path
from typing import Any, Callable, Generator, Iterator, Mapping, TypeVar
from urllib.parse import urlencode

from ._config import Config
from ._errors import SubmarineError, warn
from ._forks import delaying_forks

T = TypeVar("T")
_TASK_HINT = (
    "A task's token can only use runs, projects and the model registry. For anything else, use a private session, "
    "or create an API token with `submarine account token create NAME`, and pass it to submarine.configure(token=...)."
)


@dataclass
class Request:
    method: str
    #: The path below /api/v2.
    path: str
    #: A JSON value, or the bytes or the Path to upload.
    body: Any = None
    query: Mapping[str, Any] = field(default_factory=dict)
    #: The cluster applies requests with the same key once.
    key: str = field(default_factory=lambda: uuid.uuid4().hex)
    #: The type of a body of bytes.
    content_type: str | None = None
    #: If set, the path is below /gateway.
    is_for_gateway: bool = False
    headers: Mapping[str, str] = field(default_factory=dict)
    read_seconds: float = 120


def _to_json(body: Any) -> str:
    """Writes 1e-07 as 1.0e-07. A program gets a value as it is sent, and PyYAML would read the former as text."""
    text = json.dumps(body, ensure_ascii=False)
    return re.sub(r'"[^"\\]*(?:\\.[^"\\]*)*"|(?<![\d.])(\d)e', lambda m: f"{m[1]}.0e" if m[1] else m[0], text)


def read_json(response: HTTPResponse) -> Any:
    return json.loads(response.read() or "null")


class Transport:
    def __init__(self, config: Config) -> None:
        self.config = config
        self._address = config.addresses[0]
        self._next_search = 0.0

    def send(self, request: Request, read: Callable[[HTTPResponse], Any] = read_json) -> Any:
        """Sends a request once. Raises SubmarineError."""
        with delaying_forks(), self._open(request) as response:
            return read(response)

    def retry(self, action: Callable[[], T], progress: Callable[[], int] = int) -> T:
        """Repeats an action after temporary errors, for at most `config.patience` seconds since `progress` last grew."""
        deadline, pause = time.monotonic() + self.config.patience, 0.05
        while True:
            before = progress()
            try:
                return action()
            except SubmarineError as error:
                if progress() > before:
                    deadline = time.monotonic() + self.config.patience
                if not error.is_temporary or time.monotonic() > deadline:
                    raise
            time.sleep(pause := min(2 * pause, 2))

    def events(self, request: Request) -> Iterator[Any]:
        """Yields the data of server-sent events. The agent writes each on one line."""
        with self._open(request) as response:
            previous = b""
            for line in response:
                if not line.endswith(b"\n"):
                    raise IncompleteRead(line)
                if previous == b"event: problem\n":
                    raise self._error(500, line[5:])
                if line.startswith(b"data:"):
                    yield json.loads(line[5:])
                previous = line

    @contextmanager
    def _open(self, request: Request) -> Generator[HTTPResponse, None, None]:
        address, addresses = self._address, self.config.addresses
        try:
            with _network_errors(address), ExitStack() as stack:
                response = self._exchange(address, request, stack)
                if response.getheader("Submarine-Consistency") == "stale" and self._switch_to_leader(address):
                    address = self._address
                    response = self._exchange(address, request, stack)
                if response.status >= 300 and request.is_for_gateway:
                    raise _gateway_error(response.status, response.read())
                if response.status >= 300:
                    raise self._error(response.status, response.read())
                if response.getheader("Submarine-Consistency") == "stale":
                    warn(f"The cluster has no leader. Results come from {address}, and may be stale.", "stale")
                yield response
        except SubmarineError as error:
            if error.is_temporary:
                self._address = addresses[(addresses.index(address) + 1) % len(addresses)]
            raise

    def _switch_to_leader(self, stale: str) -> bool:
        """Looks for another agent that has a leader, at most once a minute. A task stays with its own agent."""
        if self.config.is_task or time.monotonic() < self._next_search:
            return False
        self._next_search = time.monotonic() + 60
        for address in (one for one in self.config.addresses if one != stale):
            with suppress(OSError, HTTPException), closing(self._connect(address, 0.5, 1)) as connection:
                connection.request("GET", "/api/v2/version")
                with connection.getresponse() as response:
                    if response.status == 200 and not response.getheader("Submarine-Consistency"):
                        self._address = address
                        return True
        return False

    def _exchange(self, address: str, request: Request, stack: ExitStack) -> HTTPResponse:
        body = request.body
        is_for_task = request.is_for_gateway or request.path.startswith("/runs")
        token = (is_for_task and self.config.task_token) or self.config.token
        headers = {"Authorization": f"Bearer {token}", "Idempotency-Key": request.key, "Referer": address}
        headers.update({"Submarine-Allow-Stale": "1", **request.headers})
        if isinstance(body, (bytes, Path)):
            headers["Content-Type"] = request.content_type or "application/octet-stream"
        elif body is not None:
            headers["Content-Type"] = "application/json"
            body = _to_json(body).encode(errors="replace")
        if isinstance(body, Path):
            headers["Content-Length"] = str(body.stat().st_size)
            body = stack.enter_context(body.open("rb"))
        query = {k: int(v) if isinstance(v, bool) else v for k, v in request.query.items() if v is not None}
        # A model may have to start first.
        prefix, read_seconds = ("/gateway", 3600) if request.is_for_gateway else ("/api/v2", request.read_seconds)
        connection = stack.enter_context(closing(self._connect(address, read_seconds=read_seconds)))
        # An agent that rejects an upload responds without reading all of it.
        with suppress(ConnectionError, ssl.SSLEOFError):
            connection.request(request.method, f"{prefix}{request.path}?{urlencode(query, True)}", body, headers)
            # The agent responds when it has stored a second copy, for which it allows 4 MB/s.
            size = len(body) if isinstance(body, bytes) else int(headers.get("Content-Length", 0))
            connection.sock.settimeout(read_seconds + size / 4e6)
        return stack.enter_context(connection.getresponse())

    def _connect(self, address: str, connect_seconds: float = 5, read_seconds: float = 120) -> HTTPConnection:
        scheme, host = address.split("://")
        connection = HTTPConnection(host)
        # Large blocks matter, because the thread competes with training for the GIL after each one.
        connection.timeout, connection.blocksize = connect_seconds, 1024**2
        connection.connect()
        if scheme == "https":
            context, name = self.config.tls(address)
            connection.sock = context.wrap_socket(connection.sock, server_hostname=name)
        connection.sock.settimeout(read_seconds)
        return connection

    def _error(self, status: int, body: bytes) -> SubmarineError:
        try:
            problem = json.loads(body)
            code, status, detail = problem["code"], problem["status"], problem.get("detail") or problem["title"] + "."
        except (ValueError, KeyError, TypeError):
            code = "unreachable" if status in (502, 503, 504) else "bad_response"
            return SubmarineError(code, f"{self._address} responded with HTTP {status}. Check the address.", status)
        hint = _TASK_HINT if code == "forbidden" and self.config.is_task else problem.get("hint", "")
        fields = "".join(f"\n  {one['pointer']}: {one['message']}" for one in problem.get("errors", [])[:10])
        return SubmarineError(code, f"{detail} {hint}{fields}", status)


def _gateway_error(status: int, body: bytes) -> SubmarineError:
    """Reads an error of OpenAI's or MLflow's API."""
    code, message = None, body[:1000].decode(errors="replace")
    with suppress(ValueError, KeyError, TypeError, AttributeError):
        error = json.loads(body).get("error") or json.loads(body)
        code, message = error.get("code") or error.get("error_code"), error["message"]
        # MLflow's server has one message for all exceptions of a model. The cause follows the last frame.
        cause = re.search(r"\n(\S.*)", error.get("stack_trace", "").split('\n  File "')[-1], re.DOTALL)
        if cause:
            message = f"{message} {cause[1][:800]}".strip()
    return SubmarineError(str(code or "request_failed").lower(), message, status)


@contextmanager
def _network_errors(address: str) -> Generator[None, None, None]:
    try:
        yield
    except ssl.SSLCertVerificationError as error:
        hint = "Set SUBMARINE_CA to the path of the cluster's CA certificate, or run `submarine login`."
        raise SubmarineError("untrusted", f"Cannot verify {address}: {error.verify_message}. {hint}") from None
    except (OSError, HTTPException) as error:
        if isinstance(error, OSError) and (error.filename or error.errno == errno.ENOSPC):
            raise
        raise SubmarineError("unreachable", f"Cannot reach {address}: {error}.") from None
