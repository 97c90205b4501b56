"""Sends concurrent requests for tiny random models to the chat runtime's runner, and compares with `generate`."""

import json
import os
import queue
import sys
from pathlib import Path

import peft
import tokenizers
import torch
import transformers

sys.path.insert(0, str(Path(__file__).parents[4] / "container/serving"))
os.environ["MODEL_CONTEXT"] = "512"
from transformers_runtime.batching import Runner

SIZES = {"vocab_size": 64, "hidden_size": 32, "num_hidden_layers": 2, "initializer_range": 0.5}
HEADS = {**SIZES, "num_attention_heads": 4, "num_key_value_heads": 2, "intermediate_size": 32, "head_dim": 8}
GREEDY = dict(max_new_tokens=24, eos_token_id=[5], do_sample=False, temperature=None, top_k=None, top_p=None)
# The cache holds 256 tokens at 32 bits, so these requests do not fit at once, and the last one not at all.
PROMPTS = [torch.randint(6, 64, (1, size), generator=torch.manual_seed(size)) for size in (3, 9, 40, 70, 90, 120, 300)]
tokenizer = transformers.PreTrainedTokenizerFast(tokenizer_object=tokenizers.Tokenizer(tokenizers.models.BPE()))


def model_of(kind, **options):
    torch.manual_seed(0)
    config = transformers.AutoConfig.for_model(kind, **options)
    return transformers.AutoModelForCausalLM.from_config(config).eval()


def answers(runner, requests):
    """Every other request streams."""
    results, found = queue.Queue(), [[] for _ in requests]
    runner.send_results = lambda *result: results.put(result)
    if runner.batch:
        runner.batch.send_results = runner.send_results
    for number, (prompt, settings) in enumerate(requests):
        runner.generate(number, {"input_ids": prompt}, {**GREEDY, **settings}, number % 2 == 1)
    waiting = set(range(len(requests)))
    while waiting:
        ids, tokens, ended = results.get(timeout=60)
        for number, token in zip(ids, tokens):
            found[number].append(token)
        for number, result in ended:
            if isinstance(result, Exception):
                raise result
            if number in waiting and number % 2 == 0:
                found[number] = result
            waiting.discard(number)
    return found


def compare(model):
    sampling = {"do_sample": True, "temperature": 5.0}
    requests = [(prompt, {}) for prompt in PROMPTS] + [(PROMPTS[0], {"repetition_penalty": 1.5})]
    expected = [
        model.generate(input_ids=prompt, **{**GREEDY, **settings})[0, prompt.shape[1] :].tolist()
        for prompt, settings in requests
    ]
    runner = Runner(model, tokenizer, lambda *_: None)
    is_batched = bool(runner.batch)
    greedy = answers(runner, requests)
    mixed = answers(runner, [(PROMPTS[0], sampling)] * 4 + requests)
    seeded = answers(runner, [(PROMPTS[0], {**sampling, **seed}) for seed in ({"seed": 1}, {}, {"seed": 1})])
    return {
        "isBatched": is_batched,
        "equalsGenerate": greedy == expected and mixed[4:] == expected,
        "samples": len({tuple(one) for one in mixed[:4]}) > 1,
        "followsSeed": seeded[0] == seeded[2],
    }


def with_equal_scores(model):
    model.lm_head.weight.data[32:] = model.lm_head.weight.data[:32]
    return model


def with_penalty(model):
    model.generation_config.repetition_penalty = 1.3
    return model


lora = peft.LoraConfig(task_type="CAUSAL_LM", init_lora_weights=False)
models = {
    "llama": model_of("llama", **HEADS),
    "equal scores": with_equal_scores(model_of("llama", **HEADS)),
    "sliding window": model_of("gemma2", **HEADS, sliding_window=32),
    "gpt2": model_of("gpt2", vocab_size=64, n_embd=32, n_layer=2, n_head=4, initializer_range=0.5),
    "lora": peft.get_peft_model(model_of("llama", **HEADS), lora).eval(),
    "penalty": with_penalty(model_of("llama", **HEADS)),
    "bloom": model_of("bloom", vocab_size=64, hidden_size=32, n_layer=2, n_head=4, initializer_range=0.5),
    "hybrid": model_of("lfm2", **HEADS, layer_types=["conv", "full_attention"]),
}
print(json.dumps({name: compare(model) for name, model in models.items()}), flush=True)
# The library's threads would keep the process alive.
os._exit(0)
