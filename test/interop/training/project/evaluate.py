import sys

import torch

from model import make_batch, make_model

model = make_model()
model.load_state_dict(torch.load(sys.argv[1]))
points, labels = make_batch(2000)
print(f"accuracy: {(model(points).argmax(dim=1) == labels).float().mean():.3f}")
