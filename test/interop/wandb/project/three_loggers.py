"""Logs a different metric to each of MLflow, TensorBoard and wandb."""

import mlflow
import wandb
from tensorboardX import SummaryWriter

with wandb.init(project="three") as run, mlflow.start_run(), SummaryWriter() as writer:
    for step in range(5):
        run.log({"to_wandb": step})
        mlflow.log_metric("to_mlflow", step, step)
        writer.add_scalar("to_tensorboard", step, step)
