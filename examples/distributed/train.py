"""Learns whether a point lies inside a circle, with DistributedDataParallel."""

import os

import torch
import torch.distributed as dist
from torch import nn

has_gpu = torch.cuda.is_available()
if has_gpu:
    torch.cuda.set_device(int(os.environ["LOCAL_RANK"]))
device = "cuda" if has_gpu else "cpu"
dist.init_process_group("nccl" if has_gpu else "gloo")

network = nn.Sequential(nn.Linear(2, 32), nn.Tanh(), nn.Linear(32, 2)).to(device)
done = 0
if os.path.exists("checkpoint.pt"):
    state = torch.load("checkpoint.pt", map_location=device)
    network.load_state_dict(state["model"])
    done = state["epoch"]

model = nn.parallel.DistributedDataParallel(network)
optimizer = torch.optim.SGD(model.parameters(), lr=0.5)
for epoch in range(done + 1, 6):
    for _ in range(200):
        points = torch.randn(128, 2, device=device)
        loss = nn.functional.cross_entropy(model(points), (points.norm(dim=1) < 1.2).long())
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
    if dist.get_rank() == 0:
        print(f"epoch {epoch} on {dist.get_world_size()} ranks: loss {loss.item():.3f}")
        # A crash during the write must not damage the last checkpoint.
        torch.save({"epoch": epoch, "model": network.state_dict()}, "checkpoint.new")
        os.replace("checkpoint.new", "checkpoint.pt")

dist.destroy_process_group()
