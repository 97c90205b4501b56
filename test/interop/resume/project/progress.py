"""The output that the tests read from both trainers."""

import hashlib
import os

PAUSE_STEP = 4
LAST_STEP = 10
TRACKED = "MLFLOW_TRACKING_URI" in os.environ


def print_step(step, loss):
    print(f"\nstep {step} loss {loss!r}")


def print_weights(model):
    weights = b"".join(tensor.numpy().tobytes() for tensor in model.state_dict().values())
    print(f"\nweights {hashlib.sha256(weights).hexdigest()}")
