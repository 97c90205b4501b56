"""Prints some digits and the predictions of model.joblib for them, as JSON."""

import json

import joblib
from sklearn.datasets import load_digits

inputs = load_digits().data[:50]
print(json.dumps({"inputs": inputs.tolist(), "predictions": joblib.load("model.joblib").predict(inputs).tolist()}))
