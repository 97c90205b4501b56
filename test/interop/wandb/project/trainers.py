"""Trains with Lightning and with the Transformers Trainer, and prints the losses that each has computed."""

import json

import lightning
import torch
import wandb
from lightning.pytorch.loggers import WandbLogger
from transformers import BertConfig, BertForSequenceClassification, Trainer, TrainingArguments

losses = {"lightning": []}


class Line(lightning.LightningModule):
    def __init__(self, lr):
        super().__init__()
        self.save_hyperparameters()
        self.layer = torch.nn.Linear(1, 1)

    def training_step(self, batch):
        loss = (self.layer(batch) - 2 * batch).square().mean()
        self.log("train/loss", loss)
        losses["lightning"].append(loss.item())
        return loss

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), self.hparams.lr)


model, logger = Line(lr=0.1), WandbLogger(name="lightning", log_model=True)
logger.watch(model, log_freq=5, log_graph=False)
trainer = lightning.Trainer(logger=logger, max_epochs=1, log_every_n_steps=1, enable_progress_bar=False)
trainer.fit(model, torch.utils.data.DataLoader(torch.rand(10, 1)))
wandb.finish()

config = BertConfig(vocab_size=8, hidden_size=8, num_hidden_layers=1, num_attention_heads=1, intermediate_size=8)
arguments = TrainingArguments("out", run_name="transformers", max_steps=5, logging_steps=1, report_to="wandb")
examples = [{"input_ids": [at, 1], "labels": at % 2} for at in range(8)]
trainer = Trainer(BertForSequenceClassification(config), arguments, train_dataset=examples)
trainer.train()
losses["transformers"] = [entry["loss"] for entry in trainer.state.log_history if "loss" in entry]
print("\nlosses:", json.dumps(losses))
