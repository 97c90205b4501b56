"""Finds the cluster and the credentials in the same places as the CLI."""

from __future__ import annotations

import json
import os
import ssl
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from ._errors import SubmarineError


@dataclass(frozen=True)
class Config:
    addresses: list[str]
    token: str = field(repr=False)
    ca_file: str | None
    saved_ca: str | None
    #: How long to retry while the cluster is unreachable, in seconds.
    patience: float
    #: The address that had a publicly trusted certificate at login.
    public_origin: str | None = None
    #: In a private session, `token` is its login, which cannot write to runs. Its task's token does that.
    task_token: str | None = field(default=None, repr=False)

    @property
    def is_task(self) -> bool:
        return self.token.startswith("task-")

    def tls(self, address: str) -> tuple[ssl.SSLContext, str | None]:
        """Returns the context that verifies an address, and the server name to ask for."""
        if not self.ca_file and (not self.saved_ca or address == self.public_origin):
            return ssl.create_default_context(), urlsplit(address).hostname
        # Every agent's certificate has this name. Under a public name, the agent would present the site's certificate.
        saved = None if self.ca_file else self.saved_ca
        return ssl.create_default_context(cafile=self.ca_file, cadata=saved), "localhost"


def load_config(api: str | None = None, token: str | None = None, ca: str | None = None) -> Config:
    """Takes each setting from the arguments, the environment or the CLI's login. Raises SubmarineError."""
    env: Any = os.environ
    named = _origins(env.get("SUBMARINE_ADDRESS") or env.get("SUBMARINE_API") or "")
    addresses = _origins(api) if api else named
    task_token = None
    # A token goes only to the cluster that it came from.
    if not named or set(addresses) <= set(named):
        if not token and (token := _session_login()):
            task_token = env.get("SUBMARINE_TOKEN")
        token, ca = token or env.get("SUBMARINE_TOKEN"), ca or env.get("SUBMARINE_CA")
    login = _saved_login(addresses)
    addresses, token = addresses or login.get("addresses", []), token or login.get("token")
    if not addresses or not token:
        raise SubmarineError(
            "not_configured",
            "You are not logged in to a cluster. Run `submarine login ADDRESS`, or set SUBMARINE_API and SUBMARINE_TOKEN.",
        )
    if ca and not os.path.isfile(ca):
        raise SubmarineError("not_configured", f"CA certificate {ca} not found. Check SUBMARINE_CA.")
    patience = float(env.get("SUBMARINE_PATIENCE_SECONDS") or 60)
    ca_file = ca and os.path.abspath(ca)
    return Config(addresses, token.strip(), ca_file, login.get("ca"), patience, login.get("public_origin"), task_token)


def _session_login() -> str | None:
    """Returns the login of a private session, unless the user has chosen a token or another cluster."""
    file, token = os.environ.get("SUBMARINE_LOGIN_FILE"), os.environ.get("SUBMARINE_TOKEN")
    if not file or not os.environ.get("SUBMARINE_API") or os.environ.get("SUBMARINE_ADDRESS"):
        return None
    if token and not token.startswith("task-"):
        return None
    try:
        return Path(file).read_text()
    except OSError as error:
        raise SubmarineError("not_configured", f"Cannot read {file}. Check SUBMARINE_LOGIN_FILE.") from error


def _origins(text: str) -> list[str]:
    origins = []
    for address in text.replace(",", " ").split():
        url = urlsplit(address if "://" in address else f"https://{address}")
        if url.scheme != "https" and url.hostname not in ("localhost", "127.0.0.1", "::1"):
            raise SubmarineError("not_configured", f"Refusing to send a token to {address} unencrypted. Use https://.")
        port = 7460 if "://" not in address else 443 if url.scheme == "https" else 80
        origins.append(f"{url.scheme}://{url.netloc}" + ("" if url.port else f":{port}"))
    return origins


def _saved_login(addresses: list[str]) -> Any:
    base = os.environ.get("XDG_CONFIG_HOME") or os.path.expanduser("~/.config")
    try:
        saved = json.loads(Path(os.environ.get("SUBMARINE_CONFIG") or f"{base}/submarine/config.json").read_bytes())
        for login in saved["contexts"]:
            if set(addresses) <= set(login["addresses"]) and (addresses or login["name"] == saved.get("current")):
                return login
    except (OSError, ValueError, KeyError):
        pass
    return {}
