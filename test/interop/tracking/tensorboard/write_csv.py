"""Trains with Lightning's CSVLogger, and prints what the trainer has given it."""

import json

import lightning
import torch
from lightning.pytorch.loggers import CSVLogger

logged = []


class Recording(CSVLogger):
    def log_metrics(self, metrics, step=None):
        logged.extend([key, step, value] for key, value in metrics.items())
        super().log_metrics(metrics, step)


class Line(lightning.LightningModule):
    def __init__(self, lr=0.01, name="a: b", sizes=(1, 1)):
        super().__init__()
        self.save_hyperparameters()
        self.layer = torch.nn.Linear(*sizes)

    def training_step(self, batch):
        self.log("loss", loss := self.layer(batch).square().mean())
        return loss

    def validation_step(self, batch):
        self.log("val/loss", self.layer(batch).square().mean())

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), lr=0.01)


data = torch.utils.data.DataLoader(torch.rand(8, 1), batch_size=2)
logger = Recording("logs", flush_logs_every_n_steps=1)
quiet = {"enable_progress_bar": False, "enable_model_summary": False}
lightning.Trainer(max_epochs=3, log_every_n_steps=1, logger=logger, **quiet).fit(Line(), data, data)
print(json.dumps(logged))
