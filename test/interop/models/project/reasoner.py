"""Saves a tiny model with the type and the prompt of DeepSeek-R1-Distill-Qwen. Each token leads to the next."""

import json

import tokenizers
import torch
import transformers

words = ["?", "<｜Assistant｜>", "<think>", "Let me", " see.", "</think>", "Paris.", "<｜end▁of▁sentence｜>"]
backend = tokenizers.Tokenizer(tokenizers.models.BPE({"?": 0}, []))
backend.add_tokens(words[1:])
tokenizer = transformers.PreTrainedTokenizerFast(tokenizer_object=backend, eos_token=words[-1])
tokenizer.chat_template = "{{ messages[-1].content }}<｜Assistant｜><think>"
size = len(words)
heads = {"num_attention_heads": 1, "num_key_value_heads": 1}
config = transformers.Qwen2Config(
    vocab_size=size, hidden_size=size, num_hidden_layers=1, eos_token_id=size - 1, **heads
)
model = transformers.Qwen2ForCausalLM(config).requires_grad_(False)
for weights in model.model.layers.parameters():
    weights.zero_()
model.model.embed_tokens.weight.copy_(torch.eye(size))
model.lm_head.weight.copy_(torch.eye(size).roll(1, 0))
for part in (model, tokenizer):
    part.save_pretrained("reasoner")
print(json.dumps("reasoner"))
