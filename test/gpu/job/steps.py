"""Prints the slowest of the short steps of ten seconds. Each allocates memory, for which it needs the driver's lock."""

import time

import torch


def step():
    start = time.perf_counter()
    torch.ones(2**22, device="cuda").sum().item()
    torch.cuda.empty_cache()
    return time.perf_counter() - start


for _ in range(100):
    step()
print("measuring", flush=True)
slowest, end = 0.0, time.time() + 10
while time.time() < end:
    slowest = max(slowest, step())
print(f"slowest {1000 * slowest:.1f}")
