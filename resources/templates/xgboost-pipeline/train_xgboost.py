"""Trains a classifier, and saves it with its predictions for the test rows."""

import argparse
import os
from pathlib import Path

import joblib
import pandas as pd
import submarine
import xgboost

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--rounds", type=int)
parser.add_argument("--max-depth", type=int)
parser.add_argument("--learning-rate", type=float)
args = parser.parse_args()
submarine.log_params(args)
output = Path(os.environ["SUBMARINE_OUTPUT"])

train, test = (pd.read_parquet(Path(os.environ["SUBMARINE_INPUTS"], "etl", name)) for name in ("train", "test"))
labels = train.pop("label")
model = xgboost.XGBClassifier(n_estimators=args.rounds, max_depth=args.max_depth, learning_rate=args.learning_rate)
model.fit(train, labels, eval_set=[(train, labels)], verbose=10)
for loss in model.evals_result()["validation_0"]["logloss"]:
    submarine.log_metric("train/loss", loss)

(output / "model").mkdir(exist_ok=True)
joblib.dump(model, output / "model/model.joblib")
predictions = test[["label"]].assign(probability=model.predict_proba(test[train.columns])[:, 1])
predictions.to_parquet(output / "predictions.parquet")
