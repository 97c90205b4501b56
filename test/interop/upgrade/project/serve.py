import json


def load(path):
    with open(path) as file:
        return json.load(file)


def predict(model, inputs):
    return [sum(weight * value for weight, value in zip(model["weights"], row)) for row in inputs]
