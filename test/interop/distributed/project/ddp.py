"""An ordinary DistributedDataParallel script. Rank 0 writes the checkpoint, and all ranks read it."""

import argparse
import os
import time

import torch
import torch.distributed as dist

parser = argparse.ArgumentParser()
parser.add_argument("--hold", action="store_true", help="keep exchanging data after epoch 3, unless resumed")
args = parser.parse_args()

dist.init_process_group("gloo")
torch.manual_seed(dist.get_rank())
model = torch.nn.Linear(4, 1)
done = 0
if os.path.exists("checkpoint.pt"):
    state = torch.load("checkpoint.pt")
    model.load_state_dict(state["model"])
    done = state["epoch"]
    print(f"rank {dist.get_rank()} resumed from epoch {done}")

parallel = torch.nn.parallel.DistributedDataParallel(model)
optimizer = torch.optim.SGD(parallel.parameters(), lr=0.02)
for epoch in range(done + 1, 7):
    for _ in range(20):
        points = torch.randn(64, 4)
        loss = torch.nn.functional.mse_loss(parallel(points), points.sum(1, keepdim=True))
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
    if dist.get_rank() == 0:
        torch.save({"epoch": epoch, "model": model.state_dict()}, "checkpoint.pt")
        print(f"epoch {epoch} loss {loss.item():.6f}")
    while args.hold and epoch == 3:
        dist.all_reduce(torch.ones(1))
        time.sleep(0.1)

print(f"rank {dist.get_rank()} of {dist.get_world_size()} weights {model.weight.sum().item():.6f}")
dist.destroy_process_group()
