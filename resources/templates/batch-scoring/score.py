"""Copies each table to the directory predictions, and adds the model's predictions as columns."""

import argparse
import os
import sys
from pathlib import Path

import joblib
import pandas as pd
import submarine

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--model", type=Path)
parser.add_argument("--data", type=Path)
args = parser.parse_args()

pickles = [file for file in (args.model, *args.model.rglob("*")) if file.suffix in (".pkl", ".joblib")]
if len(pickles) != 1:
    sys.exit(f"Found {len(pickles)} .pkl or .joblib files in {args.model}. Name one, as in model://NAME/model.pkl.")
model = joblib.load(pickles[0])

readers = {".csv": pd.read_csv, ".parquet": pd.read_parquet}
files = [file for file in (args.data, *sorted(args.data.rglob("*"))) if file.is_file() and file.suffix in readers]
if not files:
    sys.exit(f"No .csv or .parquet files found in {args.data}.")
rows = 0
for file in files:
    table = readers[file.suffix](file)
    if table.empty:
        continue
    columns = list(getattr(model, "feature_names_in_", table))
    if missing := [column for column in columns if column not in table]:
        sys.exit(f"{file} lacks columns that the model needs: {', '.join(missing)}.")
    features = table[columns]
    table["prediction"] = model.predict(features)
    if hasattr(model, "predict_proba"):
        table[[f"probability_{label}" for label in model.classes_]] = model.predict_proba(features)
    name = file.name if file == args.data else file.relative_to(args.data)
    output = Path(os.environ["SUBMARINE_OUTPUT"], "predictions", name)
    output.parent.mkdir(parents=True, exist_ok=True)
    (table.to_csv if file.suffix == ".csv" else table.to_parquet)(output, index=False)
    rows += len(table)
    submarine.log_metric("rows", rows)
    print(f"Scored {len(table)} rows of {name}.")
