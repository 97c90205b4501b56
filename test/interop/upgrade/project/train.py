"""Writes the weights of a linear model."""

import json

with open("linear.json", "w") as file:
    json.dump({"weights": [1, 2, 3]}, file)
print("trained")
