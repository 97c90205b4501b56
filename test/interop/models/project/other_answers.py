"""Downloads models of further tasks, and prints their directories and what the libraries answer."""

import json

from huggingface_hub import snapshot_download
from transformers import AutoModelForSeq2SeqLM, AutoTokenizer, pipeline

import samples

REPOSITORIES = {
    "chat": "HuggingFaceTB/SmolVLM-256M-Instruct",
    "completion": "distilbert/distilgpt2",
    "embedding": "sentence-transformers/all-MiniLM-L6-v2",
    "transcription": "facebook/wav2vec2-base-960h",
    "question-answering": "distilbert/distilbert-base-cased-distilled-squad",
    "text2text-generation": "google-t5/t5-small",
    "image-classification": "timm/resnet18.a1_in1k",
    "zero-shot-classification": "distilbert/distilbert-base-uncased-finetuned-sst-2-english",
}
files = {"allow_patterns": ["*.json", "*.txt", "model.safetensors"], "ignore_patterns": ["onnx/*", "coreml/*"]}
paths = {task: snapshot_download(name, **files) for task, name in REPOSITORIES.items()}

samples.write_image()
samples.write_speech("a.wav", "One, two, three, four, five.")
for name, codec in {"a.mp3": "mp3", "a.flac": "flac", "a.webm": "libopus", "a.ogg": "libopus", "a.m4a": "aac"}.items():
    samples.convert("a.wav", name, codec)

tokenizer = AutoTokenizer.from_pretrained(paths["text2text-generation"])
inputs = tokenizer("translate English to German: The house is small.", return_tensors="pt")
[tokens] = AutoModelForSeq2SeqLM.from_pretrained(paths["text2text-generation"]).generate(**inputs)
answers = {
    "paths": paths,
    "translation": tokenizer.decode(tokens, skip_special_tokens=True),
    "labels": pipeline("zero-shot-classification", paths["zero-shot-classification"])(
        "I love it", candidate_labels=["joy", "fear"]
    ),
}
print(json.dumps(answers))
