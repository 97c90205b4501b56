"""Logs from MLflow's background threads, and uploads a large file."""

import pathlib

import mlflow

mlflow.config.enable_async_logging()
mlflow.set_experiment("background")
mlflow.set_experiment_tag("team", "vision")
with mlflow.start_run(run_name="background") as run:
    for step in range(2000):
        mlflow.log_metrics({"loss": step / 2, "accuracy": step}, step=step)
    pathlib.Path("checkpoint").write_bytes(bytes(200 << 20))
    mlflow.log_artifact("checkpoint")
    mlflow.flush_async_logging()
assert mlflow.search_runs(filter_string="metrics.accuracy = 1999", output_format="list")
assert (
    pathlib.Path(mlflow.artifacts.download_artifacts(f"runs:/{run.info.run_id}/checkpoint")).stat().st_size == 200 << 20
)
