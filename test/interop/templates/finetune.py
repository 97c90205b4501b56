"""Fine-tunes the mounted model as most scripts do: with checkpoints, and without giving the tokenizer to the Trainer."""

import transformers

tokenizer = transformers.AutoTokenizer.from_pretrained("/models/tiny")
model = transformers.AutoModelForSequenceClassification.from_pretrained("/models/tiny", id2label={0: "no", 1: "yes"})
examples = [{**tokenizer(f"very {word}"), "label": label} for label, word in enumerate(["bad", "good"])] * 8
arguments = transformers.TrainingArguments(
    "/output", max_steps=100, save_steps=50, learning_rate=0.003, disable_tqdm=True
)
transformers.Trainer(model, arguments, train_dataset=examples).train()
