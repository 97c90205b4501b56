"""Writes each step to the log, to an output and to both trackers, until the file /tmp/end exists.

Also writes large checkpoints, and prints their digests as sha256sum does.
"""

import hashlib
import itertools
import os
import time

import mlflow
import submarine


def save(name, content):
    with open(name, "wb") as file:
        file.write(content)
    return hashlib.sha256(content).hexdigest() + "  " + os.path.basename(name)


digests = [save("/output/first.ckpt", os.urandom(70 << 20)), save("in-code.ckpt", os.urandom(9 << 20))]
save("/output/last.ckpt", os.urandom(40 << 20))

with mlflow.start_run(run_name="by-mlflow"), submarine.start_run(name="by-sdk") as run:
    for step in itertools.count():
        if os.path.exists("/tmp/end"):
            break
        mlflow.log_metric("by_mlflow", step, step=step)
        run.log_metric("by_sdk", step, step=step)
        with open("/output/steps.txt", "a") as output:
            print("step", step, file=output)
        print("step", step, flush=True)
        time.sleep(0.25)
    mlflow.log_artifact("/output/steps.txt")

# The previous agent has mounted this input.
with open("/datasets/large/data.bin", "rb") as data:
    digests += [save("/output/last.ckpt", os.urandom(40 << 20)), save("/output/read.ckpt", data.read())]
print(*digests, sep="\n")
