"""Logs each kind of media that MLflow has, and prints the run's ID."""

import wave

import matplotlib.figure
import mlflow
import numpy as np

# MLflow 2 writes "/" as "#", and does not send the rest of that URL.
KEY = "val my samples" if mlflow.__version__ < "3" else "val/my samples"

with mlflow.start_run() as run:
    pixels = np.zeros((8, 8, 3), "uint8")
    # The file names of MLflow 2 contain "%20" and "%26" at these steps.
    for step in [0, 20, 26]:
        mlflow.log_image(pixels, key=KEY, step=step, synchronous=True)
    mlflow.log_image(pixels, "plain.jpg")
    figure = matplotlib.figure.Figure()
    for epoch in [9, 10]:
        mlflow.log_figure(figure, f"plots/epoch_{epoch}.svg")
    mlflow.log_table({"prompt": ["a"], "picture": [mlflow.Image(pixels)]}, "eval.json")
    mlflow.log_dict({"not": "a table"}, "config.json")
    mlflow.log_text("héllo", "notes.txt")
    mlflow.log_text("<b>report</b>", "report.html")
    with wave.open("tone.wav", "wb") as clip:
        clip.setparams((1, 2, 8000, 0, "NONE", ""))
        clip.writeframes(bytes(1600))
    mlflow.log_artifact("tone.wav")
    print(run.info.run_id)
