"""Trains one step with DeepSpeed, on different data in each rank."""

import deepspeed
import torch
import torch.distributed as dist

# This optional operation needs a compiler, which the image lacks.
deepspeed.ops.__compatible_ops__["deepspeed_shm_comm"] = False
deepspeed.init_distributed("gloo")
torch.manual_seed(dist.get_rank())
model = torch.nn.Linear(4, 1)
engine, _, _, _ = deepspeed.initialize(
    model=model, optimizer=torch.optim.SGD(model.parameters(), lr=0.1), config={"train_micro_batch_size_per_gpu": 8}
)
engine.backward(engine(torch.randn(8, 4)).square().mean())
engine.step()
print(f"rank {dist.get_rank()} of {dist.get_world_size()} weights {model.weight.sum().item():.6f}")
