import torch
from torch import nn

torch.manual_seed(0)


def make_model():
    return nn.Sequential(nn.Linear(2, 32), nn.Tanh(), nn.Linear(32, 2))


def make_batch(size):
    """Returns random points, and whether each lies inside a circle."""
    points = torch.randn(size, 2)
    return points, (points.norm(dim=1) < 1.2).long()
