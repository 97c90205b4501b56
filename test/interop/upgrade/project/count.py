"""Writes each step to the log, to an output and to both trackers, until the file /tmp/end exists."""

import itertools
import os
import time

import mlflow
import submarine

with mlflow.start_run(run_name="by-mlflow"), submarine.start_run(name="by-sdk") as run:
    for step in itertools.count():
        if os.path.exists("/tmp/end"):
            break
        mlflow.log_metric("by_mlflow", step, step=step)
        run.log_metric("by_sdk", step, step=step)
        with open("/output/steps.txt", "a") as output:
            print("step", step, file=output)
        print("step", step, flush=True)
        time.sleep(0.25)
    mlflow.log_artifact("/output/steps.txt")
