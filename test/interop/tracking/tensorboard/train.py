"""Logs the scalar `loss` for the given number of steps, and also `late` once the file `go` exists."""

import os
import sys
import time

from tensorboard.summary import Writer

while "WAIT_FOR_GO" in os.environ and not os.path.exists("/output/go"):
    time.sleep(0.2)
writer = Writer(f"runs/{time.strftime('%b%d_%H-%M-%S')}")
for step in range(int(sys.argv[1])):
    time.sleep(0.2)
    writer.add_scalar("loss", 1 / (step + 1), step)
    if os.path.exists("/output/go"):
        writer.add_scalar("late", 1.0, step)
    writer.flush()
writer.close()
