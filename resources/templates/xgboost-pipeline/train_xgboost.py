"""Trains a classifier, and saves it with its predictions for the test rows."""

import argparse
import json
import os
from pathlib import Path

import joblib
import pandas as pd
import sklearn
import submarine
import xgboost
from sklearn import compose, pipeline, preprocessing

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

# The saved model numbers the texts as Spark did, so it accepts raw rows and needs no Spark.
categories = json.loads(Path(os.environ["SUBMARINE_INPUTS"], "etl/categories.json").read_text())
numbers = list(train.columns[: len(train.columns) - len(categories)])
encoders = [
    (
        preprocessing.OrdinalEncoder(categories=[texts], handle_unknown="use_encoded_value", unknown_value=len(texts)),
        [name],
    )
    for name, texts in categories.items()
]
example = train[numbers].head(1).assign(**{name: texts[0] for name, texts in categories.items()})
prepare = compose.make_column_transformer(("passthrough", numbers), *encoders).fit(example)
(output / "model").mkdir(exist_ok=True)
joblib.dump(pipeline.make_pipeline(prepare, model), output / "model/model.joblib")
# `submarine serve` installs these. A pickle loads reliably only with the versions that wrote it.
packages = [f"scikit-learn=={sklearn.__version__}", f"pandas=={pd.__version__}"]
# PyPI lacks some of the patch releases that conda-forge has.
packages.append(f"xgboost-cpu=={xgboost.__version__.rpartition('.')[0]}.*")
(output / "model/requirements-serving.txt").write_text("\n".join(packages) + "\n")
predictions = test[["label"]].assign(probability=model.predict_proba(test[train.columns])[:, 1])
predictions.to_parquet(output / "predictions.parquet")
