"""Prints the throughput of all-reducing 16 MB, in MB of the tensor per second. The argument is the number of rounds."""

import sys
import time

import torch
import torch.distributed as dist

dist.init_process_group("gloo")
tensor = torch.zeros(4_000_000)
for _ in range(20):
    dist.all_reduce(tensor)
rounds = int(sys.argv[1])
began = time.perf_counter()
for _ in range(rounds):
    dist.all_reduce(tensor)
if dist.get_rank() == 0:
    print(f"throughput {rounds * 16 / (time.perf_counter() - began):.1f}")
dist.destroy_process_group()
