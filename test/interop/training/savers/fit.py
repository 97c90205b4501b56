"""Trains with Lightning, whose own handler for SIGTERM saves a checkpoint."""

import time

import lightning
import torch
from lightning.pytorch.callbacks import OnExceptionCheckpoint


class Model(lightning.LightningModule):
    def __init__(self):
        super().__init__()
        self.layer = torch.nn.Linear(4, 1)

    def training_step(self, batch, index):
        if index == 1:
            print("training", flush=True)
        time.sleep(0.1)
        return self.layer(batch).sum()

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), lr=0.01)

    def on_save_checkpoint(self, checkpoint):
        time.sleep(2)


trainer = lightning.Trainer(callbacks=[OnExceptionCheckpoint(".", "rank-0")], logger=False, enable_progress_bar=False)
trainer.fit(Model(), torch.utils.data.DataLoader(torch.rand(100_000, 4), num_workers=1))
