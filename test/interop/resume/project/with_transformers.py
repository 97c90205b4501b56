"""Saves a checkpoint and waits for SIGTERM. The next start continues from that checkpoint."""

import os
import signal

import progress
from transformers import (
    BertConfig,
    BertForSequenceClassification,
    Trainer,
    TrainerCallback,
    TrainingArguments,
    set_seed,
)
from transformers.trainer_utils import get_last_checkpoint


class Pause(TrainerCallback):
    def on_log(self, args, state, control, **kwargs):
        if "loss" in kwargs["logs"]:
            progress.print_step(state.global_step, kwargs["logs"]["loss"])

    def on_save(self, args, state, control, **kwargs):
        if state.global_step == progress.PAUSE_STEP:
            print("\nsaved and waiting")
            while True:
                signal.pause()


set_seed(1)
checkpoint = get_last_checkpoint("out") if os.path.isdir("out") else None
config = BertConfig(vocab_size=64, hidden_size=128, num_hidden_layers=2, num_attention_heads=2, intermediate_size=512)
arguments = TrainingArguments(
    "out",
    max_steps=progress.LAST_STEP,
    logging_steps=1,
    save_steps=2,
    save_total_limit=2,
    disable_tqdm=True,
    resume_from_checkpoint=checkpoint,
    report_to=["wandb", "mlflow"] if progress.TRACKED else "none",
)
examples = [{"input_ids": [at, 1], "labels": at % 2} for at in range(48)]
trainer = Trainer(BertForSequenceClassification(config), arguments, train_dataset=examples, callbacks=[Pause()])
trainer.train(resume_from_checkpoint=checkpoint)
progress.print_weights(trainer.model)
