"""Trains and registers a classifier. Nothing here is specific to the cluster."""

import mlflow
from sklearn.datasets import load_iris
from sklearn.linear_model import LogisticRegression

mlflow.autolog(log_models=False)
with mlflow.start_run():
    model = LogisticRegression(max_iter=500).fit(*load_iris(return_X_y=True))
    mlflow.sklearn.log_model(model, name="model", pip_requirements=["scikit-learn"], registered_model_name="iris")
mlflow.MlflowClient().set_registered_model_alias("iris", "champion", "1")
