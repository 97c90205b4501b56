"""Logs numbers and media. Nothing here is specific to the cluster."""

import wave

import numpy
import wandb
from values import values_at

wandb.login()
run = wandb.init(project="plain", entity="another-lab", name="first", config={"lr": 0.1, "model": {"layers": 2}})
for step in range(50):
    run.log(values_at(step))

with wave.open("beep.wav", "wb") as sound:
    sound.setparams((1, 1, 8000, 0, "NONE", ""))
    sound.writeframes(bytes(range(250)) * 32)
run.log(
    {
        "sample": wandb.Image(numpy.full((24, 32, 3), 200, numpy.uint8), caption="A gray image"),
        "speech": wandb.Audio("beep.wav"),
        "weights": wandb.Histogram(numpy.arange(100)),
        "predictions": wandb.Table(columns=["text", "label"], data=[["a fine film", "positive"]]),
    }
)
run.summary["best"] = 0.75
run.finish()
