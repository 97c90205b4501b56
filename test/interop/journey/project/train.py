"""Trains a classifier of iris flowers. Usage: train.py LEARNING_RATE"""

import sys

import joblib
import mlflow
from sklearn.datasets import load_iris
from sklearn.linear_model import SGDClassifier
from sklearn.metrics import log_loss

rate = float(sys.argv[1])
features, labels = load_iris(return_X_y=True)
model = SGDClassifier(loss="log_loss", learning_rate="constant", eta0=rate, random_state=0)
with mlflow.start_run():
    mlflow.log_param("rate", rate)
    for epoch in range(20):
        model.partial_fit(features, labels, classes=[0, 1, 2])
        mlflow.log_metric("loss", log_loss(labels, model.predict_proba(features)), step=epoch)
joblib.dump(model, "model.joblib")
print("trained with rate", rate)
