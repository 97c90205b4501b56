"""Saves a checkpoint and waits for SIGTERM, which Lightning handles. The next start continues from that checkpoint."""

import time

import lightning
import progress
import torch
from lightning.pytorch.callbacks import ModelCheckpoint
from lightning.pytorch.loggers import MLFlowLogger, WandbLogger
from lightning.pytorch.utilities.exceptions import SIGTERMException


class Line(lightning.LightningModule):
    def __init__(self, lr):
        super().__init__()
        self.save_hyperparameters()
        self.layer = torch.nn.Linear(512, 1024)

    def training_step(self, batch):
        loss = (self.layer(batch) - 1).square().mean()
        self.log("loss", loss)
        progress.print_step(self.global_step + 1, loss.item())
        return loss

    def on_train_epoch_start(self):
        if self.global_step == progress.PAUSE_STEP and not self.trainer.ckpt_path:
            print("\nsaved and waiting")
            while not self.trainer.received_sigterm:
                time.sleep(0.1)
            raise SIGTERMException

    def configure_optimizers(self):
        return torch.optim.Adam(self.parameters(), self.hparams.lr)


lightning.seed_everything(1)
model = Line(lr=0.001)
trainer = lightning.Trainer(
    logger=progress.TRACKED and [WandbLogger(), MLFlowLogger()],
    callbacks=[ModelCheckpoint("out", save_last=True)],
    max_steps=progress.LAST_STEP,
    log_every_n_steps=1,
    enable_progress_bar=False,
)
trainer.fit(model, torch.utils.data.DataLoader(torch.rand(2, 512)), ckpt_path="last")
progress.print_weights(model)
