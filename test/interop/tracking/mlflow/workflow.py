"""A typical use of MLflow 2 or 3, with assertions. Nothing here is specific to the cluster."""

import filecmp
import math
import os

import mlflow
from mlflow.exceptions import MlflowException
from sklearn.datasets import load_iris
from sklearn.linear_model import LogisticRegression

major = mlflow.__version__[0]
client = mlflow.MlflowClient()
features, classes = load_iris(return_X_y=True)
name = f"Iris classifier {major}"

with mlflow.start_run() as unassigned:
    mlflow.log_metric("loss", 1)
assert unassigned.info.run_id in [run.info.run_id for run in mlflow.search_runs(output_format="list")]

mlflow.set_experiment(f"/Users/me/Iris study {major}")
mlflow.sklearn.autolog()
with mlflow.start_run(run_name="parent") as parent:
    model = LogisticRegression(max_iter=500).fit(features, classes)
    for at, optimizer in enumerate(["adam", "AdamW", "sgd"]):
        with mlflow.start_run(run_name=optimizer, nested=True) as child:
            mlflow.log_param("optimizer", optimizer)
            mlflow.log_metric("val/loss", at)
    for step, value in enumerate([math.nan, math.inf, -math.inf, 0.1]):
        mlflow.log_metric("odd", value, step)
    logged = mlflow.sklearn.log_model(model, "final", pip_requirements=["scikit-learn"], registered_model_name=name)
    with open("large.bin", "wb") as file:
        file.write(os.urandom(200 * 1000**2))
    mlflow.log_artifact("large.bin", "data")
    mlflow.log_text("", "notes/空 file+1.txt")
mlflow.sklearn.autolog(disable=True)

run_id = parent.info.run_id
run = client.get_run(run_id)
assert run.info.status == "FINISHED"
assert run.data.params["max_iter"] == "500"
assert run.data.metrics["training_score"] > 0.9
assert len(run.inputs.dataset_inputs) == 1
assert len(client.get_metric_history(run_id, "training_score")) == 1
assert [str(point.value) for point in client.get_metric_history(run_id, "odd")] == ["nan", "inf", "-inf", "0.1"]
assert mlflow.get_parent_run(child.info.run_id).info.run_id == run_id

assert filecmp.cmp(client.download_artifacts(run_id, "data/large.bin", "."), "large.bin", shallow=False)
assert [(one.path, one.file_size) for one in client.list_artifacts(run_id, "notes")] == [("notes/空 file+1.txt", 0)]
assert mlflow.artifacts.load_text(f"runs:/{run_id}/notes/空 file+1.txt") == ""

client.set_registered_model_alias(name, "champion", "1")
client.transition_model_version_stage(name, "1", "production")
assert client.get_model_version(name, "1").run_id == run_id
assert name in [one.name for one in mlflow.search_registered_models()]
registered = [f"models:/{name}{suffix}" for suffix in ["@champion", "/1", "/latest", "/Production"]]
for uri in [logged.model_uri, f"runs:/{run_id}/model", *registered]:
    assert (mlflow.pyfunc.load_model(uri).predict(features) == model.predict(features)).all(), uri
assert mlflow.register_model(f"runs:/{run_id}/model", name).version == "2"
assert client.copy_model_version(f"models:/{name}@champion", f"promoted-{major}").version == "1"

for condition, expected in {
    "metrics.`val/loss` = 1": "AdamW",
    "metrics.`val/loss` != 1": "adam sgd",
    "metrics.`val/loss` < 1": "adam",
    "metrics.`val/loss` <= 1": "adam AdamW",
    "metrics.`val/loss` > 1": "sgd",
    "metrics.`val/loss` >= 1 AND params.optimizer != 'sgd'": "AdamW",
    "params.optimizer = 'sgd'": "sgd",
    "params.optimizer LIKE 'ada%'": "adam",
    "params.optimizer ILIKE 'ada%'": "adam AdamW",
    "params.optimizer IS NULL": "parent",
    "params.optimizer IS NOT NULL": "adam AdamW sgd",
    f"tags.mlflow.parentRunId = '{run_id}'": "adam AdamW sgd",
    f"attributes.run_id IN ('{run_id}')": "parent",
    f"attributes.run_id NOT IN ('{run_id}')": "adam AdamW sgd",
    "datasets.context = 'train'": "parent",
}.items():
    found = mlflow.search_runs(filter_string=condition, order_by=["metrics.`val/loss`"])
    assert " ".join(found["tags.mlflow.runName"]) == expected, condition

try:
    client.log_param(run_id, "max_iter", 1)
    raise AssertionError("a parameter was changed")
except MlflowException as error:
    assert error.error_code == "INVALID_PARAMETER_VALUE"

# A registered version outlives its run.
client.delete_run(run_id)
mlflow.pyfunc.load_model(f"models:/promoted-{major}/1")

# A deleted experiment comes back with its runs, and its name is free meanwhile.
scratch = client.create_experiment(f"scratch-{major}")
unfinished = client.create_run(scratch).info.run_id
client.delete_experiment(scratch)
assert client.get_experiment(scratch).lifecycle_stage == "deleted"
client.delete_experiment(client.create_experiment(f"scratch-{major}"))
client.restore_experiment(scratch)
assert [found.info.run_id for found in client.search_runs([scratch])] == [unfinished]

# Tracing is not supported, which must not stop a program.
with mlflow.start_span("step"):
    pass
