"""Logs awkward runs, and compares the SDK's CSV file, as pandas reads it, with MLflow's own table."""

import mlflow
import pandas
import submarine

mlflow.set_experiment("study")
for at, loss in enumerate([0.1 + 0.2, -1e-300, float("nan"), float("inf"), -float("inf"), None]):
    with mlflow.start_run(run_name=f'实验 "{at}", b', tags={"note": "one\r\ntwo\n"}):
        mlflow.log_params({"loss": "mse", "shift": -0.5, "sizes": [1, at], f"only/{at}": "007"})
        mlflow.log_metrics({"准确率": at / 7, **({} if loss is None else {"loss": loss})})

order = ["metrics.`准确率` ASC"]
expected = mlflow.search_runs(order_by=order).drop(columns=["experiment_id", "artifact_uri"])
file = submarine.Client().runs.csv(projects=["study"], order_by=order, save_as="runs.csv")
texts = {column: str for column in expected if column.startswith(("params.", "tags."))}
actual = pandas.read_csv(file, dtype=texts, parse_dates=["start_time", "end_time"], float_precision="round_trip")
for column in expected:
    ours, theirs = ([None if pandas.isna(one) else one for one in table[column]] for table in (actual, expected))
    assert ours == theirs, (column, ours, theirs)
assert list(actual["run_name"]) == list(expected["tags.mlflow.runName"])
print(len(actual), "equal rows")
