"""Fine-tunes an image model on files such as LABEL/1.jpg."""

import argparse
import os
import sys
from pathlib import Path

import submarine
import torch
import transformers
from transformers.image_utils import load_image

parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--data", type=Path)
parser.add_argument("--model")
for option in ("--epochs", "--batch-size"):
    parser.add_argument(option, type=int)
parser.add_argument("--learning-rate", type=float)
args = parser.parse_args()
submarine.log_params(args)
transformers.set_seed(0)
output = Path(os.environ["SUBMARINE_OUTPUT"], "model")


class LogMetrics(transformers.TrainerCallback):
    def on_log(self, args, state, control, logs, **_):
        names = {"loss": "train/loss", "eval_loss": "val/loss", "eval_accuracy": "val/accuracy"}
        submarine.log_metrics({names[key]: logs[key] for key in names if key in logs}, step=state.global_step)


def load_batch(files):
    inputs = processor([load_image(str(file)) for file in files], return_tensors="pt")
    return {**inputs, "labels": torch.tensor([ids[file.parent.name] for file in files])}


suffixes = (".jpg", ".jpeg", ".png", ".bmp", ".webp")
examples = sorted(file for file in args.data.glob("*/[!.]*") if file.suffix.lower() in suffixes)
labels = sorted({file.parent.name for file in examples})
if len(labels) < 2:
    sys.exit(f"Fewer than two labels found in {args.data}. Use one subdirectory per label, as in cat/1.jpg.")

ids = {label: index for index, label in enumerate(labels)}
model = transformers.AutoModelForImageClassification.from_pretrained(
    args.model, id2label=dict(enumerate(labels)), label2id=ids, ignore_mismatched_sizes=True, dtype=torch.float32
)
processor = transformers.AutoImageProcessor.from_pretrained(args.model)
held_out = max(1, len(examples) // 10)
training, validation = torch.utils.data.random_split(examples, [len(examples) - held_out, held_out])
trainer = transformers.Trainer(
    model,
    transformers.TrainingArguments(
        output,
        num_train_epochs=args.epochs,
        per_device_train_batch_size=args.batch_size,
        per_device_eval_batch_size=args.batch_size,
        learning_rate=args.learning_rate,
        eval_strategy="epoch",
        save_strategy="no",
        logging_steps=10,
        logging_first_step=True,
        disable_tqdm=True,
        dataloader_num_workers=2 if torch.cuda.is_available() else 0,
    ),
    train_dataset=training,
    eval_dataset=validation,
    data_collator=load_batch,
    processing_class=processor,
    compute_metrics=lambda result: {"accuracy": (result.predictions.argmax(-1) == result.label_ids).mean()},
    callbacks=[LogMetrics],
)
trainer.train()
trainer.save_model()
