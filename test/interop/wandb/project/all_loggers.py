"""Lightning trials and then the Transformers Trainer send the same values to MLflow, TensorBoard and wandb."""

import lightning
import torch
import wandb
from lightning.pytorch.loggers import MLFlowLogger, TensorBoardLogger, WandbLogger
from transformers import BertConfig, BertForSequenceClassification, Trainer, TrainingArguments


class Line(lightning.LightningModule):
    def __init__(self, lr, amp=True, seed=None, sizes=(1, 2)):
        super().__init__()
        self.save_hyperparameters()
        self.layer = torch.nn.Linear(1, 1)

    def training_step(self, batch):
        loss = (self.layer(batch) - 2 * batch).square().mean()
        self.log("loss", loss)
        return loss

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), self.hparams.lr)


for lr in (0.1, 0.01):
    loggers = [TensorBoardLogger("logs"), WandbLogger(name=f"lr-{lr}"), MLFlowLogger("trials")]
    trainer = lightning.Trainer(logger=loggers, max_epochs=1, log_every_n_steps=2, enable_progress_bar=False)
    trainer.fit(Line(lr), torch.utils.data.DataLoader(torch.rand(10, 1)))
    wandb.finish()

config = BertConfig(vocab_size=8, hidden_size=8, num_hidden_layers=1, num_attention_heads=1, intermediate_size=8)
arguments = TrainingArguments("out", run_name="transformers", max_steps=6, logging_steps=2, report_to="all")
examples = [{"input_ids": [at, 1], "labels": at % 2} for at in range(8)]
Trainer(BertForSequenceClassification(config), arguments, train_dataset=examples).train()
