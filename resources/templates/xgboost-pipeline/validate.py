"""Fails if the predictions for the test rows are poor. Otherwise, passes the model on as the pipeline's result."""

import argparse
import os
import shutil
import sys
from pathlib import Path

import pandas as pd
import submarine
from sklearn.metrics import log_loss, roc_auc_score

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--min-auc", type=float, default=0.6)
args = parser.parse_args()

trained = Path(os.environ["SUBMARINE_INPUTS"], "train")
test = pd.read_parquet(trained / "predictions.parquet")
auc = roc_auc_score(test.label, test.probability)
submarine.log_metrics({"test/auc": auc, "test/loss": log_loss(test.label, test.probability)})
if not auc >= args.min_auc:
    sys.exit(f"Validation failed: the AUC is {auc:.3f}, but min_auc is {args.min_auc}.")
print(f"Validation passed: the AUC is {auc:.3f}.")
output = Path(os.environ["SUBMARINE_OUTPUT"], "model")
output.mkdir(exist_ok=True)
for file in (trained / "model").iterdir():
    shutil.copyfile(file, output / file.name)
