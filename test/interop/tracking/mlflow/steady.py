"""Logs 600 points from four threads, and prints the run's ID after the first 100."""

from concurrent.futures import ThreadPoolExecutor

import mlflow

with mlflow.start_run() as run, ThreadPoolExecutor(4) as pool:

    def log(step):
        mlflow.MlflowClient().log_metric(run.info.run_id, "loss", step / 2, step=step)
        if step == 100:
            print(run.info.run_id, flush=True)

    list(pool.map(log, range(600)))
