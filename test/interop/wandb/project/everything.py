"""Makes the common calls of research code. It must run on Python 3.6 and with every client."""

import os

import numpy
import wandb
from tensorboardX import SummaryWriter

# This saves the key in ~/.netrc.
wandb.login(key=os.environ["WANDB_API_KEY"])
run = wandb.init(entity="another-lab", config={"lr": 0.1}, sync_tensorboard=True, save_code=True)
run.config.update({"lr": 0.2, "layers": 2}, allow_val_change=True)
with SummaryWriter("runs/first") as writer:
    for step in range(20):
        writer.add_scalar("charts/return", step / 4, step * 100)
        wandb.log({"loss": 1 / (step + 3)})

image = wandb.Image(numpy.full((24, 32, 3), 200, numpy.uint8))
table = wandb.Table(columns=["text", "label"], data=[["a fine film", "positive"]])
wandb.log({"samples": [image], "weights": wandb.Histogram(numpy.arange(100)), "predictions": table})
run.summary["best"] = 0.75

with open("notes.txt", "w") as file:
    file.write("saved")
wandb.save("notes.txt")
run.log_code(".")
artifact = wandb.Artifact("notes", type="dataset")
artifact.add_file("notes.txt")
run.log_artifact(artifact).wait()
assert os.listdir(run.use_artifact("notes:latest").download()) == ["notes.txt"]
wandb.finish()
