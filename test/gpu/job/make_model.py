"""Usage: make_model.py DIRECTORY. Saves a small Llama with random weights, and prints its greedy answer."""

import sys

import tokenizers
import torch
import transformers

words = tokenizers.Tokenizer(tokenizers.models.WordLevel({f"w{n}": n for n in range(4096)}, "w0"))
words.pre_tokenizer = tokenizers.pre_tokenizers.Whitespace()
tokenizer = transformers.PreTrainedTokenizerFast(tokenizer_object=words, eos_token="w4095")
tokenizer.chat_template = "{% for message in messages %}{{ message.content }} {% endfor %}"
torch.manual_seed(0)
device, layers = ("cuda", 16) if torch.cuda.is_available() else ("cpu", 4)
sizes = {"hidden_size": 1024, "intermediate_size": 4096, "num_hidden_layers": layers, "num_attention_heads": 16}
config = transformers.LlamaConfig(vocab_size=4096, eos_token_id=4095, max_position_embeddings=8192, **sizes)
with torch.device(device):
    model = transformers.LlamaForCausalLM(config)
model.save_pretrained(sys.argv[1])
tokenizer.save_pretrained(sys.argv[1])
tokens = model.generate(torch.tensor([[1, 2, 3]], device=device), max_new_tokens=8, do_sample=False)
print("answer", tokenizer.decode(tokens[0, 3:]))
