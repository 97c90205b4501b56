"""Usage: fill.py torch|jax. Trains a little, allocates GPU memory until that fails, and then holds it."""

import sys
import time

blocks = []
if sys.argv[1] == "jax":
    import jax
    import jax.numpy as jnp

    image = jnp.ones((8, 8, 64, 64))
    (jax.lax.conv(image, image[..., :3, :3], (1, 1), "SAME") @ image).block_until_ready()

    def allocate():
        return jnp.ones(2**24).block_until_ready()
else:
    import torch

    layers = torch.nn.Sequential(torch.nn.Conv2d(8, 8, 3), torch.nn.Linear(62, 8)).cuda()
    layers(torch.ones(8, 8, 64, 64, device="cuda")).sum().backward()

    def allocate():
        return torch.ones(2**24, device="cuda")


try:
    while True:
        blocks.append(allocate())
except Exception:
    print("holding", 64 * len(blocks), flush=True)
    time.sleep(300)
