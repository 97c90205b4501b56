"""Prints what a server holds as JSON, without IDs. With the argument `fill`, first logs runs and models to it."""

import json
import math
import sys
import tempfile
from pathlib import Path

import mlflow
from mlflow.entities import Dataset, DatasetInput, Metric

client = mlflow.MlflowClient()


def fill():
    mlflow.set_experiment("Old study")
    with mlflow.start_run(run_name="parent") as parent:
        run_id = parent.info.run_id
        mlflow.log_params({f"p{at}": at for at in range(150)})
        client.log_batch(run_id, [Metric("loss", step or math.nan, 1000 + step, step) for step in range(2500)])
        client.log_inputs(run_id, [DatasetInput(Dataset("iris", "abc", "code", "{}"))])
        mlflow.log_text("old weights", "legacy/data/weights.txt")
        model = mlflow.initialize_logged_model("net", params={"depth": "3"})
        Path("weights.txt").write_text("new weights")
        client.log_model_artifact(model.model_id, "weights.txt")
        mlflow.log_metric("accuracy", 0.9, model_id=model.model_id)
        mlflow.finalize_logged_model(model.model_id, "READY")
        mlflow.start_run(run_name="child", nested=True)
        mlflow.end_run("FAILED")
    running = client.create_run(parent.info.experiment_id, run_name="running")
    client.log_metric(running.info.run_id, "loss", 1)
    client.create_registered_model("Old model", {"task": "vision"}, "A model.")
    client.create_model_version("Old model", f"{parent.info.artifact_uri}/legacy", run_id)
    for _ in range(2):
        mlflow.register_model(model.model_uri, "Old model")
    client.delete_model_version("Old model", "2")
    client.transition_model_version_stage("Old model", "1", "Archived")
    client.set_registered_model_alias("Old model", "champion", "3")


def files(uri):
    with tempfile.TemporaryDirectory() as root:
        if mlflow.artifacts.list_artifacts(uri):
            mlflow.artifacts.download_artifacts(uri, dst_path=root)
        return {path.name: path.read_text() for path in Path(root).rglob("*.txt")}


def describe(run):
    info = run.info
    history = {key: client.get_metric_history(info.run_id, key) for key in run.data.metrics}
    return {
        "info": [info.run_name, info.status, info.start_time, info.end_time],
        "parent": names.get(run.data.tags.get("mlflow.parentRunId")),
        "params": run.data.params,
        "points": {key: sorted(f"{p.step} {p.value} {p.timestamp}" for p in some) for key, some in history.items()},
        "datasets": [one.dataset.name for one in run.inputs.dataset_inputs],
        "outputs": [client.get_logged_model(one.model_id).name for one in run.outputs.model_outputs],
        "files": files(info.artifact_uri),
    }


if sys.argv[1:] == ["fill"]:
    fill()
experiments = [client.get_experiment_by_name("Old study").experiment_id]
names = {run.info.run_id: run.info.run_name for run in client.search_runs(experiments)}
registered = client.get_registered_model("Old model")
content = {
    "runs": [describe(client.get_run(run_id)) for run_id in names],
    "logged": [
        [one.name, one.status, one.params, names[one.source_run_id], [point.value for point in one.metrics]]
        for one in client.search_logged_models(experiments)
    ],
    "registered": [registered.description, registered.tags, registered.aliases],
    "versions": {
        one.version: [one.current_stage, names[one.run_id], files(f"models:/Old model/{one.version}")]
        for one in client.search_model_versions()
    },
}
print(json.dumps(content))
