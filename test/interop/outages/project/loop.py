"""Logs with the unmodified MLflow client. Usage: loop.py DIRECTORY

The test creates the files `outage` and `end` in the directory, and reads `steps` and `second-run`.
"""

import sys
import time
from pathlib import Path

import mlflow

directory = Path(sys.argv[1])
client = mlflow.MlflowClient()


def report(name, value):
    (directory / "draft").write_text(str(value))
    (directory / "draft").rename(directory / name)


def second_run():
    mlflow.set_experiment("new-in-outage")
    with mlflow.start_run(run_name="second") as run:
        mlflow.log_params({"lr": 0.1})
        mlflow.set_tag("phase", "outage")
        for step in range(20):
            mlflow.log_metric("loss", step, step=step)
        mlflow.log_text("written in the outage", "notes/result.txt")
    stored = mlflow.get_run(run.info.run_id)
    assert stored.info.status == "FINISHED", stored
    assert stored.info.experiment_id == mlflow.get_experiment_by_name("new-in-outage").experiment_id, stored
    assert (stored.data.params, stored.data.metrics) == ({"lr": "0.1"}, {"loss": 19}), stored
    assert stored.data.tags["phase"] == "outage", stored
    assert steps_of(run.info.run_id) == list(range(20))
    assert mlflow.artifacts.load_text(f"{stored.info.artifact_uri}/notes/result.txt") == "written in the outage"
    report("second-run", run.info.run_id)


def steps_of(run_id):
    return sorted(point.step for point in client.get_metric_history(run_id, "loss"))


first = client.create_run(mlflow.set_experiment("before-outage").experiment_id, run_name="first").info.run_id
steps = 0
while not (directory / "end").exists():
    client.log_metric(first, "loss", steps, step=steps)
    steps += 1
    report("steps", steps)
    if (directory / "outage").exists() and not (directory / "second-run").exists():
        second_run()
        # This run has points from before the outage, and from during it.
        assert steps_of(first) == list(range(steps))
    time.sleep(0.1)
client.set_terminated(first)
