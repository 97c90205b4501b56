"""Prints the time to the end of the first step of a compiled model."""

import time

import torch

device, batch = ("cuda", 16) if torch.cuda.is_available() else ("cpu", 1)
layer = torch.nn.TransformerEncoderLayer(512, 8, batch_first=True)
model = torch.nn.TransformerEncoder(layer, 6, enable_nested_tensor=False).to(device)
start = time.time()
torch.compile(model)(torch.randn(batch, 256, 512, device=device)).sum().backward()
next(model.parameters()).grad.sum().item()
print(f"seconds {time.time() - start:.1f}")
