"""Trains one step with Accelerate, on different data in each rank."""

import torch
from accelerate import Accelerator

accelerator = Accelerator()
torch.manual_seed(accelerator.process_index)
model = torch.nn.Linear(4, 1)
prepared, optimizer = accelerator.prepare(model, torch.optim.SGD(model.parameters(), lr=0.1))
accelerator.backward(prepared(torch.randn(8, 4)).square().mean())
optimizer.step()
print(f"rank {accelerator.process_index} of {accelerator.num_processes} weights {model.weight.sum().item():.6f}")
accelerator.end_training()
