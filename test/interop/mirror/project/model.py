from huggingface_hub import snapshot_download
from transformers import AutoConfig, AutoTokenizer

name = "sentence-transformers/all-MiniLM-L6-v2"
print("tokens", AutoTokenizer.from_pretrained(name)("hello world").input_ids)
print("size", AutoConfig.from_pretrained(name).hidden_size)
with open(snapshot_download(name) + "/model.safetensors", "rb") as weights:
    print("has weights", b"embeddings.word_embeddings.weight" in weights.read(20000))
