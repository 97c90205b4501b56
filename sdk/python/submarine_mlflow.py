"""Handles scripts that name an MLflow server of their own (docs/guide/mlflow.md).

Many scripts name a server on localhost, which their author started by hand. A task has none, and MLflow would retry
for minutes without a word. This file must run on Python 3.6.
"""

import functools
import os
import socket
import sys
from urllib.parse import urlsplit

_CLUSTER = os.environ.get("SUBMARINE_API", "") + "/mlflow"
_told = set()


def connect(mlflow):
    """Patches `mlflow`, which has just been imported, unless the user gave the task another server."""
    if os.environ.get("MLFLOW_TRACKING_URI") != _CLUSTER or not hasattr(mlflow, "MlflowClient"):
        return
    set_tracking, set_registry, create = mlflow.set_tracking_uri, mlflow.set_registry_uri, mlflow.MlflowClient.__init__

    @functools.wraps(set_tracking)
    def set_tracking_uri(uri):
        uri = _replaced(uri)
        if uri and uri != _CLUSTER:
            _tell("MLflow runs will not appear in the console. To see them there, remove mlflow.set_tracking_uri.")
        return set_tracking(uri)

    @functools.wraps(set_registry)
    def set_registry_uri(uri):
        return set_registry(_replaced(uri))

    @functools.wraps(create)
    def __init__(self, tracking_uri=None, registry_uri=None, *args, **options):
        create(self, _replaced(tracking_uri), _replaced(registry_uri), *args, **options)

    mlflow.set_tracking_uri, mlflow.set_registry_uri = set_tracking_uri, set_registry_uri
    mlflow.MlflowClient.__init__ = __init__


def _replaced(uri):
    """Returns the cluster's URI instead of a local server that is not running."""
    try:
        parts = urlsplit(str(uri))
        address = parts.hostname, parts.port or 80
    except ValueError:
        return uri
    if uri == _CLUSTER or parts.scheme != "http" or address[0] not in ("localhost", "127.0.0.1", "0.0.0.0", "::1"):
        return uri
    try:
        socket.create_connection(address, timeout=2).close()
        return uri
    except OSError:
        _tell("MLflow uses the cluster, because no server is running at %s:%d in this task." % address)
        return _CLUSTER


def _tell(text):
    if text not in _told:
        _told.add(text)
        print("submarine: " + text, file=sys.stderr)
