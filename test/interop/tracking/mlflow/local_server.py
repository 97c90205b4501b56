"""Names a server on localhost, as MLflow's tutorials do, and then two that the cluster must not replace."""

import socket

import mlflow

mlflow.set_tracking_uri("http://127.0.0.1:5000")
mlflow.set_experiment("tutorial")
with mlflow.start_run() as run:
    mlflow.log_metric("loss", 0.5)
print("read", mlflow.MlflowClient("http://localhost:5000").get_run(run.info.run_id).data.metrics)

with socket.create_server(("127.0.0.1", 5000)):
    for uri in ("http://127.0.0.1:5000", "sqlite:///own.db"):
        mlflow.set_tracking_uri(uri)
        print("uses", mlflow.get_tracking_uri())
