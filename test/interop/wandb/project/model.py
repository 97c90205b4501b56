"""Logs the file that another script has saved as a model artifact."""

import wandb

with wandb.init(project="iris") as run:
    artifact = wandb.Artifact("classifier", type="model")
    artifact.add_file("model.joblib")
    run.log_artifact(artifact).wait()
