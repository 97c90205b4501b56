"""Usage: same_weights.py pinned|compiled|jax. Trains deterministically for some seconds, and prints a digest of the weights."""

import hashlib
import os
import sys
import time

os.environ["CUBLAS_WORKSPACE_CONFIG"] = ":4096:8"
STEPS = 200


def pace(step):
    if step == 5:
        print("holding", flush=True)
    time.sleep(0.05)


def with_torch(is_compiled):
    import torch

    torch.manual_seed(0)
    torch.use_deterministic_algorithms(True)
    model = torch.nn.Sequential(torch.nn.Linear(256, 256), torch.nn.Dropout(), torch.nn.Linear(256, 1)).cuda()
    forward = torch.compile(model) if is_compiled else model
    optimizer = torch.optim.Adam(model.parameters())
    data = torch.utils.data.TensorDataset(torch.randn(STEPS * 32, 256))
    for step, (batch,) in enumerate(torch.utils.data.DataLoader(data, 32, num_workers=2, pin_memory=not is_compiled)):
        optimizer.zero_grad()
        forward(batch.cuda(non_blocking=True)).square().mean().backward()
        optimizer.step()
        pace(step)
    return torch.nn.utils.parameters_to_vector(model.parameters()).detach().cpu().numpy().tobytes()


def with_jax():
    os.environ["XLA_PYTHON_CLIENT_MEM_FRACTION"] = "0.05"
    import jax

    weights = jax.random.normal(jax.random.key(0), (256,))
    gradient = jax.jit(jax.grad(lambda w, key: ((w * jax.random.normal(key, (256,))) ** 2).sum()))
    for step in range(STEPS):
        weights -= 0.001 * gradient(weights, jax.random.key(step))
        pace(step)
    return jax.device_get(weights).tobytes()


if __name__ == "__main__":
    result = with_jax() if sys.argv[1] == "jax" else with_torch(sys.argv[1] == "compiled")
    print("weights", hashlib.sha256(result).hexdigest())
