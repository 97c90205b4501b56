import argparse

import joblib
import mlflow
from sklearn.datasets import load_digits
from sklearn.model_selection import train_test_split
from sklearn.neural_network import MLPClassifier

parser = argparse.ArgumentParser()
parser.add_argument("--lr", type=float, default=0.001)
parser.add_argument("--hidden", type=int, default=64)
args = parser.parse_args()

x_train, x_val, y_train, y_val = train_test_split(*load_digits(return_X_y=True), random_state=0)
model = MLPClassifier([args.hidden], learning_rate_init=args.lr, random_state=0)

with mlflow.start_run():
    mlflow.log_params(vars(args))
    for epoch in range(1, 31):
        model.partial_fit(x_train, y_train, classes=range(10))
        accuracy = model.score(x_val, y_val)
        mlflow.log_metrics({"loss": model.loss_, "accuracy": accuracy}, step=epoch)
        print(f"epoch {epoch}: accuracy {accuracy:.3f}")

joblib.dump(model, "model.joblib")
