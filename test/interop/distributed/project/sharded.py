"""Saves and loads a model whose weights are sharded across the ranks, with torch.distributed.checkpoint.

sharded.py train       saves checkpoints/step-N, and fails once after each of the first two steps
sharded.py load DIR    loads a checkpoint in one process
"""

import glob
import hashlib
import os
import shutil
import sys

import torch
import torch.distributed as dist
import torch.distributed.checkpoint as dcp
from torch.distributed.device_mesh import init_device_mesh
from torch.distributed.tensor import Shard, distribute_tensor

SHAPE = (4096, 2048)


def digest(weights):
    return hashlib.sha256(weights.numpy().tobytes()).hexdigest()


def train():
    mesh = init_device_mesh("cpu", (int(os.environ["WORLD_SIZE"]),))
    torch.manual_seed(0)
    state = {"weights": distribute_tensor(torch.randn(SHAPE), mesh, [Shard(0)]), "step": 0}
    # Transformers' Trainer also orders its checkpoints by the times of their directories.
    earlier = sorted(glob.glob("checkpoints/step-*"), key=os.path.getmtime)
    if earlier:
        dcp.load(state, checkpoint_id=earlier[-1])
    state["weights"] = state["weights"] * 2 + 1
    state["step"] += 1
    dcp.save(state, checkpoint_id=f"checkpoints/step-{state['step']}")
    if dist.get_rank() == 0:
        for old in earlier[:-1]:
            shutil.rmtree(old)
    print(f"step {state['step']} weights {digest(state['weights'].full_tensor())}")
    dist.barrier()
    sys.exit(state["step"] < 3)


def load(directory):
    state = {"weights": torch.zeros(SHAPE), "step": 0}
    dcp.load(state, checkpoint_id=directory)
    print(f"step {state['step']} weights {digest(state['weights'])}")


if __name__ == "__main__":
    train() if sys.argv[1] == "train" else load(sys.argv[2])
