"""Fine-tunes a classifier for three steps, from its last checkpoint. Prints the SHA-256 of each file that it saves.

The options stand in for hours of training: they hold the job at the point where the test interrupts it.
"""

import argparse
import csv
import hashlib
import json
import os
import signal
import time
from pathlib import Path

# On a slow machine, the time limit ends during the imports below.
# ruff: noqa: E402
signals = []
signal.signal(signal.SIGTERM, lambda number, _: signals.append(number))

import submarine
import torch
from transformers import AutoModelForSequenceClassification, AutoTokenizer
from transformers import Trainer, TrainerCallback, TrainingArguments, set_seed
from transformers.trainer_utils import get_last_checkpoint

STEPS = 3
parser = argparse.ArgumentParser()
parser.add_argument("--seed", type=int)
parser.add_argument("--no-checkpoints", action="store_true")
parser.add_argument("--sigterm-at", type=int, help="wait for SIGTERM after this step, then save and exit")
parser.add_argument("--crash-after", type=int, help="never finish the checkpoint that follows this step's")
parser.add_argument("--exit-on", type=Path, help="wait for this file at the end")
options = parser.parse_args()


def wait_for(name, condition):
    print("waiting for", name)
    while not condition():
        time.sleep(0.2)


def print_digests(directory):
    for path in sorted(Path(directory).iterdir()):
        with path.open("rb") as file:
            print(f"{hashlib.file_digest(file, 'sha256').hexdigest()}  {path}")


def write_forever(directory):
    """Trainer cannot resume if its last checkpoint is incomplete: huggingface/transformers#35782."""
    model.config.save_pretrained(directory)
    with open(f"{directory}/model.safetensors", "wb", buffering=0) as file:
        wait_for("the crash", lambda: not file.write(os.urandom(4096)))


class Interruptions(TrainerCallback):
    def on_step_end(self, args, state, control, **kwargs):
        if state.global_step == options.sigterm_at:
            wait_for("SIGTERM", lambda: signals)
        control.should_save = state.global_step < STEPS and not options.no_checkpoints

    def on_log(self, args, state, control, logs, **kwargs):
        if "loss" in logs:
            submarine.log_metric("loss", logs["loss"], step=state.global_step)
            print(f"step {state.global_step} loss {logs['loss']!r}")

    def on_save(self, args, state, control, **kwargs):
        print_digests(f"out/checkpoint-{state.global_step}")
        if signals:
            raise SystemExit
        if state.global_step == options.crash_after:
            write_forever(f"out/checkpoint-{state.global_step + 1}")


def predict(text):
    score, label = model.eval()(**tokenizer(text, return_tensors="pt")).logits[0].softmax(0).max(0)
    return {"label": model.config.id2label[label.item()], "score": score.item()}


# With one thread and no dropout, the same steps give the same bits.
torch.set_num_threads(1)
set_seed(options.seed)
base = os.environ["SUBMARINE_MODEL"]
tokenizer = AutoTokenizer.from_pretrained(base)
tokenizer.pad_token = tokenizer.pad_token or tokenizer.eos_token
model = AutoModelForSequenceClassification.from_pretrained(base, num_labels=2, pad_token_id=tokenizer.pad_token_id)
for module in model.modules():
    if isinstance(module, torch.nn.Dropout):
        module.p = 0.0

with open("/data/train.csv") as file:
    rows = [{**tokenizer(row["text"]), "labels": int(row["label"])} for row in csv.DictReader(file)]
arguments = TrainingArguments(
    "out",
    max_steps=STEPS,
    per_device_train_batch_size=2,
    logging_steps=1,
    save_strategy="no",
    disable_tqdm=True,
    report_to="none",
)
trainer = Trainer(model, arguments, train_dataset=rows, processing_class=tokenizer, callbacks=[Interruptions()])
trainer.train(resume_from_checkpoint=get_last_checkpoint("out"))
trainer.save_model("out/final")
print_digests("out/final")
inputs = ["A great story", "Never again"]
print("answers", json.dumps({"inputs": inputs, "predictions": [predict(text) for text in inputs]}))
if options.exit_on:
    wait_for(options.exit_on, options.exit_on.exists)
    # No sync can have saved this file earlier.
    os.mkdir("out/report")
    trainer.state.save_to_json("out/report/state.json")
    print_digests("out/report")
