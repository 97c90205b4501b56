"""Prints what the libraries answer for six popular models, loaded by name as their documentation shows."""

import json, wave

import numpy
from sentence_transformers import CrossEncoder, SentenceTransformer
from transformers import pipeline

import samples

samples.write_image()
people = "farmer doctor teacher king soldier baker sailor".split()
story = "".join(f"This is the story of the {one}, who lived in a small house near the river. " for one in people)
samples.write_speech("long.wav", story)
with wave.open("long.wav") as file:
    audio = numpy.frombuffer(file.readframes(file.getnframes()), "<i2").astype("float32") / 32768

query = "What is the capital of France?"
texts = ["Cats sleep for most of the day, and hunt at night.", "Paris is the capital of France.", "I love it!"]
messages = [{"role": "user", "content": query}]
embedder = SentenceTransformer("sentence-transformers/all-MiniLM-L6-v2")
chat = pipeline("text-generation", "HuggingFaceTB/SmolLM2-135M-Instruct")
speech = pipeline("automatic-speech-recognition", "openai/whisper-tiny")(audio, return_timestamps=True)
assert len(audio) > 35 * 16000 and speech["chunks"][-1]["timestamp"][0] > 30
answers = {
    "query": query,
    "texts": texts,
    "chat": chat(messages, do_sample=False, max_new_tokens=24)[0]["generated_text"][-1]["content"],
    "embeddings": embedder.encode(texts).tolist(),
    "truncated": embedder.encode(query * 100).tolist(),
    "tokens": sum(map(len, embedder.tokenizer(texts)["input_ids"])),
    "ranking": CrossEncoder("cross-encoder/ms-marco-MiniLM-L6-v2").rank(query, texts),
    "transcript": speech["text"].strip(),
    "sentiments": pipeline("text-classification", "distilbert/distilbert-base-uncased-finetuned-sst-2-english")(texts),
    "classes": pipeline("image-classification", "timm/resnet18.a1_in1k")("image.png"),
}
print(json.dumps(answers, default=float))
