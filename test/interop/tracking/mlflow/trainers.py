"""Trains with Lightning and with the Transformers Trainer. Nothing here is specific to the cluster."""

import lightning
import mlflow
import torch
from lightning.pytorch.loggers import MLFlowLogger
from transformers import BertConfig, BertForSequenceClassification, Trainer, TrainingArguments


class Line(lightning.LightningModule):
    def __init__(self, lr):
        super().__init__()
        self.save_hyperparameters()
        self.layer = torch.nn.Linear(1, 1)

    def training_step(self, batch):
        loss = (self.layer(batch) - 2 * batch).square().mean()
        self.log("loss", loss)
        return loss

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), self.hparams.lr)


logger = MLFlowLogger(run_name="lightning", log_model=True)
trainer = lightning.Trainer(logger=logger, max_epochs=1, log_every_n_steps=1, enable_progress_bar=False)
trainer.fit(Line(lr=0.1), torch.utils.data.DataLoader(torch.rand(10, 1)))

mlflow.set_experiment("bert")
config = BertConfig(vocab_size=8, hidden_size=8, num_hidden_layers=1, num_attention_heads=1, intermediate_size=8)
arguments = TrainingArguments("out", run_name="transformers", max_steps=5, logging_steps=1, report_to="mlflow")
examples = [{"input_ids": [at, 1], "labels": at % 2} for at in range(8)]
Trainer(BertForSequenceClassification(config), arguments, train_dataset=examples).train()
