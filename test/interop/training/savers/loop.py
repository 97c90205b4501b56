"""Usage: loop.py WORKERS SECONDS. Trains until SIGTERM, and then takes SECONDS to save a checkpoint."""

import os
import signal
import sys
import time

import torch
import torch.distributed as dist

rank = os.environ.get("RANK") or os.environ.get("OMPI_COMM_WORLD_RANK", "0")
if "TORCHELASTIC_RUN_ID" in os.environ:
    dist.init_process_group("gloo")
signals = []
signal.signal(signal.SIGTERM, lambda *_: signals.append(1))
model = torch.nn.Linear(4, 1)
for step, batch in enumerate(torch.utils.data.DataLoader(torch.rand(100_000, 4), num_workers=int(sys.argv[1]))):
    model(batch).sum().backward()
    if step == 0:
        os.write(1, b"training\n")
    time.sleep(0.1)
    if signals:
        # Rank 0 saves for longer, as it does in most programs.
        time.sleep(float(sys.argv[2]) + (rank == "0"))
        if dist.is_initialized():
            # A new group needs the store, which is in torchrun's process.
            dist.barrier(dist.new_group())
            dist.destroy_process_group()
        torch.save(model.state_dict(), f"rank-{rank}.ckpt")
        break
