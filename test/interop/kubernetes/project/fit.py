"""Uses code, a secret, metrics and outputs. The results are the same on every run."""

import os
import pathlib

import submarine

target = len(pathlib.Path("/run/secrets/key").read_text()) + len(os.environ["KEY"])
print("in", os.getcwd(), "as", os.getuid(), "with", sorted(os.listdir()))
weight = 0
for step in range(3):
    weight += (target - weight) / 2
    submarine.log_metric("loss", target - weight, step=step)
    print("step", step, "weight", weight)
os.mkdir("/output/model")
pathlib.Path("/output/model/weights.bin").write_bytes(bytes(range(256)) * 20000)
pathlib.Path("result.txt").write_text(str(weight))
