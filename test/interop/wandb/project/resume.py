"""Fails once, resumes its run, and waits for the test before it logs the last steps."""

import os
import sys
import time

import wandb
from values import values_at

run = wandb.init(project="resume", id=sys.argv[1], resume="allow")
for step in range(100 if run.resumed else 0, 300):
    run.log(values_at(step))
    if step == 99:
        raise RuntimeError("The first attempt fails.")
    if step == 199:
        print("waiting for the test")
        while not os.path.exists("/tmp/continue"):
            time.sleep(0.05)
run.finish()
