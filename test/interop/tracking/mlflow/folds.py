"""Logs to the SDK and TensorBoard before MLflow, and then to a nested run and a directory for each fold."""

import mlflow
import submarine
from tensorboardX import SummaryWriter

submarine.log_param("amp", "true")
submarine.log_metric("own", 1)
submarine.flush()
with SummaryWriter("runs/search") as writer:
    writer.add_scalar("warmup", 1, 0)

mlflow.set_experiment("folds")
with mlflow.start_run(run_name="search") as search:
    mlflow.log_param("amp", True)
    for fold in (1, 2):
        with SummaryWriter(f"runs/fold-{fold}") as writer, mlflow.start_run(run_name=f"fold-{fold}", nested=True):
            for step in range(3):
                mlflow.log_metric("loss", fold, step)
                writer.add_scalar("loss", fold, step)
    mlflow.log_text("done", "notes.txt")

[found] = mlflow.search_runs(filter_string="params.amp = 'True'", output_format="list")
assert (found.info.run_id, found.info.status) == (search.info.run_id, "FINISHED")
assert found.info.experiment_id == mlflow.get_experiment_by_name("folds").experiment_id
assert mlflow.artifacts.load_text(f"{found.info.artifact_uri}/notes.txt") == "done"
