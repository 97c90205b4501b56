"""Trains models into the working directory, and prints what their libraries answer."""

import json, pathlib

import torch
from peft import LoraConfig, PeftModel, get_peft_model
from transformers import AutoModelForCausalLM, AutoModelForSequenceClassification, AutoTokenizer
from transformers import Trainer, TrainingArguments, pipeline

CHAT, ENCODER = "HuggingFaceTB/SmolLM2-135M-Instruct", "sentence-transformers/all-MiniLM-L6-v2"
TEXTS = ["a cat", "a rose", "a car"]
TEMPLATE = """{% for tool in tools or [] %}Use <tool_call> for {{ tool.function.name }}.{% endfor %}
{%- for one in messages %}<|im_start|>{{ one.role }}\n{{ one.content }}<|im_end|>\n{% endfor %}<|im_start|>assistant\n\n"""
torch.manual_seed(0)


def train(model, rows, directory, steps, rate):
    """The Trainer gets no tokenizer, so its checkpoint has none."""
    settings = {"report_to": [], "save_only_model": True, "disable_tqdm": True, "lr_scheduler_type": "constant"}
    Trainer(
        model, TrainingArguments(directory, max_steps=steps, learning_rate=rate, **settings), train_dataset=rows
    ).train()
    return f"{directory}/checkpoint-{steps}"


def classifier(directory, adapter):
    tokenizer = AutoTokenizer.from_pretrained(ENCODER)
    rows = [{**tokenizer(text), "labels": label} for label, text in enumerate(TEXTS)]
    model = AutoModelForSequenceClassification.from_pretrained(ENCODER, num_labels=3)
    model = get_peft_model(model, LoraConfig(task_type="SEQ_CLS")) if adapter else model
    train(model, rows, directory, 10, 5e-3 if adapter else 2e-4)
    return pipeline("text-classification", model.eval(), tokenizer=tokenizer)(TEXTS)


def tool_caller():
    """Teaches a language model one tool call, which the base model does not know."""
    tokenizer = AutoTokenizer.from_pretrained(CHAT, chat_template=TEMPLATE)
    tokenizer.chat_template = TEMPLATE
    tools = [{"type": "function", "function": {"name": "weather"}}]
    prompt = tokenizer.apply_chat_template([{"role": "user", "content": "Is it cold in Oslo?"}], tools=tools)[
        "input_ids"
    ]
    call = tokenizer('<tool_call>{"name": "weather", "arguments": {"city": "Oslo"}}</tool_call><|im_end|>')["input_ids"]
    model = AutoModelForCausalLM.from_pretrained(CHAT, dtype="float32")
    model = get_peft_model(model, LoraConfig(task_type="CAUSAL_LM", lora_alpha=32))
    path = train(model, [{"input_ids": prompt + call, "labels": [-100] * len(prompt) + call}], "lora", 25, 2e-3)
    tokenizer.save_pretrained(path)
    model = PeftModel.from_pretrained(AutoModelForCausalLM.from_pretrained(CHAT), path)
    inputs = tokenizer.apply_chat_template([{"role": "user", "content": "Hello"}], return_tensors="pt")
    tokens = model.generate(**inputs, max_new_tokens=12, do_sample=False)[0, inputs["input_ids"].shape[1] :]
    return tokenizer.decode(tokens, skip_special_tokens=True)


def with_remote_code():
    """Saves the classifier with a class of its own, which needs another package."""
    directory = pathlib.Path("custom")
    AutoModelForSequenceClassification.from_pretrained("full/checkpoint-10").save_pretrained(directory)
    AutoTokenizer.from_pretrained(ENCODER).save_pretrained(directory)
    (directory / "own.py").write_text(
        "import einops, transformers\n"
        "class Config(transformers.BertConfig):\n    model_type = 'own'\n"
        "class OwnForSequenceClassification(transformers.BertForSequenceClassification):\n    config_class = Config\n"
    )
    classes = {"AutoConfig": "own.Config", "AutoModelForSequenceClassification": "own.OwnForSequenceClassification"}
    config = json.loads((directory / "config.json").read_text())
    config.update(model_type="own", architectures=["OwnForSequenceClassification"], auto_map=classes)
    (directory / "config.json").write_text(json.dumps(config))


answers = {"texts": TEXTS, "full": classifier("full", False), "head": classifier("head", True), "lora": tool_caller()}
with_remote_code()
print(json.dumps(answers))
