"""Trains 25 small networks on scikit-learn's digits, and logs each as an MLflow run."""

import argparse
from itertools import product

import mlflow
import numpy as np
from sklearn.datasets import load_digits
from sklearn.metrics import log_loss
from sklearn.model_selection import train_test_split
from sklearn.neural_network import MLPClassifier

parser = argparse.ArgumentParser()
parser.add_argument("--solver")
solver = parser.parse_args().solver
pixels, labels = load_digits(return_X_y=True)
x, val_x, y, val_y = train_test_split(pixels / 16, labels, random_state=0)


def weights_image(model):
    tiles = model.coefs_[0].T[:15].reshape(3, 5, 8, 8).transpose(0, 2, 1, 3).reshape(24, 40)
    return np.kron((tiles - tiles.min()) / np.ptp(tiles), np.ones((10, 10)))


def train(lr, hidden, with_files):
    mlflow.log_params({"solver": solver, "lr": lr, "hidden": hidden, "batch_size": 128, "epochs": 30})
    model = MLPClassifier([hidden], solver=solver, learning_rate_init=lr, batch_size=128, random_state=0)
    for epoch in range(30):
        model.partial_fit(x, y, classes=range(10))
        val_loss = log_loss(val_y, model.predict_proba(val_x))
        metrics = {"train_loss": model.loss_, "val_loss": val_loss, "val_accuracy": model.score(val_x, val_y)}
        mlflow.log_metrics(metrics, step=epoch)
        if hidden == 64 and epoch % 10 == 0:
            mlflow.log_image(weights_image(model), key="layer1/weights", step=epoch)
    if with_files:
        mlflow.log_text("<script>alert(1)</script>", "report.html")
        mlflow.sklearn.log_model(model, name="mlp", serialization_format="pickle", pip_requirements=["scikit-learn"])


for number, (lr, hidden) in enumerate(product([0.001, 0.003, 0.01, 0.03, 0.1], [8, 16, 32, 64, 128]), 1):
    with mlflow.start_run(run_name=f"{solver}-{number}") as run:
        train(lr, hidden, with_files=run.info.run_name == "adam-14")
