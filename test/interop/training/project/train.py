"""An ordinary training script. It saves to ./checkpoints and resumes from the newest file there."""

import argparse
import time
from pathlib import Path

import torch
from tqdm import tqdm

from model import make_batch, make_model

parser = argparse.ArgumentParser()
parser.add_argument("--epochs", type=int, default=30)
args = parser.parse_args()
print(f"threads: {torch.get_num_threads()}")

model = make_model()
optimizer = torch.optim.Adam(model.parameters(), lr=0.01)
checkpoints = Path("checkpoints")
checkpoints.mkdir(exist_ok=True)
done = 0
newest = max(checkpoints.glob("epoch-*.pt"), key=lambda file: file.stat().st_mtime, default=None)
if newest:
    state = torch.load(newest)
    model.load_state_dict(state["model"])
    optimizer.load_state_dict(state["optimizer"])
    done = state["epoch"]
    print(f"resumed from epoch {done}")

for epoch in range(done + 1, args.epochs + 1):
    for _ in tqdm(range(20), desc=f"epoch {epoch}"):
        points, labels = make_batch(128)
        loss = torch.nn.functional.cross_entropy(model(points), labels)
        optimizer.zero_grad()
        loss.backward()
        optimizer.step()
        time.sleep(0.05)  # Stands for a larger model.
    state = {"epoch": epoch, "model": model.state_dict(), "optimizer": optimizer.state_dict()}
    torch.save(state, checkpoints / f"epoch-{epoch}.pt")

torch.save(model.state_dict(), checkpoints / "model.pt")
