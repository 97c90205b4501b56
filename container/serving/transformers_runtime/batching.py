"""Generates the answers to concurrent requests together, with the continuous batching of Transformers.

The library's own runner ignores the settings that a batch cannot apply, and fills the device's memory. Here, a request
with such a setting runs alone, and the batch's cache is freed meanwhile, so that both fit into the memory estimate.
"""

from __future__ import annotations

import math
import os
import threading
from typing import Any, Callable

import torch
import transformers
from transformers.cli.serving import utils

# Small pages let many short requests share a small cache.
PAGE_TOKENS = 32
# The attention mask and the logits grow with these, and must fit into the estimate's overhead.
BATCH_TOKENS, BATCH_REQUESTS = 512, 32
# Results with this ID reach no caller.
NO_REQUEST = -1

# A batch applies these generation settings, or they do not change an answer.
BATCHED_SETTINGS = {
    *("do_sample", "temperature", "top_k", "top_p", "max_new_tokens", "max_length"),
    *("bos_token_id", "eos_token_id", "pad_token_id", "use_cache", "cache_implementation"),
    *("output_attentions", "output_hidden_states", "transformers_version", "_from_model_config"),
}
# The defaults of `generate`.
SAMPLING = {"temperature": 1.0, "top_k": 50, "top_p": 1.0}
NEUTRAL = {"repetition_penalty": 1.0, "num_beams": 1, "num_return_sequences": 1}


def unbatched_settings(settings: dict[str, Any]) -> list[str]:
    changed = [name for name, value in settings.items() if value not in (None, NEUTRAL.get(name))]
    return [name for name in changed if name not in BATCHED_SETTINGS]


def check_model(model: Any) -> None:
    """Raises ValueError for a model that the library would batch with other answers than `generate` gives."""
    if not model.is_backend_compatible():
        raise ValueError("its architecture has an attention of its own")
    if len({weights.device for weights in model.parameters()}) > 1:
        raise ValueError("it is on several devices")
    if any(kind in str(getattr(model.config, "rope_parameters", "")) for kind in ("'dynamic'", "'longrope'")):
        raise ValueError("its position encoding depends on the longest request")
    for adapter in getattr(model, "peft_config", {}).values():
        if adapter.peft_type != "LORA" or adapter.alora_invocation_tokens:
            raise ValueError("its adapter is not a plain LoRA")
    if names := unbatched_settings(model.generation_config.to_diff_dict()):
        raise ValueError(f"its generation_config.json sets {', '.join(names)}")


def cache_pages(model: Any) -> int:
    """Returns the pages per layer that fit into the estimate, which has one context at 16 bits per value."""
    config = model.config.get_text_config()
    context = int(os.environ.get("MODEL_CONTEXT") or 0) or 4096
    window = min(context, getattr(config, "sliding_window", None) or context)
    layers = getattr(config, "layer_types", None) or ["sliding_attention"]
    tokens = sum(window if layer == "sliding_attention" else context for layer in layers) / len(layers)
    return math.ceil(tokens * 2 / model.dtype.itemsize / PAGE_TOKENS)


class FirstOfEquals(transformers.LogitsProcessor):
    """In a batch that samples, a greedy request has top_k=1, which would choose at random among equal scores."""

    supports_continuous_batching = True

    def __call__(self, input_ids: Any, scores: Any) -> Any:
        best, index = scores.max(dim=-1, keepdim=True)
        return scores.scatter(-1, index, best.nextafter(torch.full_like(best, math.inf)))


class Batch:
    """A running batch. It sends the tokens and the ends of its requests like a `GenerateRunner`."""

    def __init__(self, model: Any, samples: bool, send_results: Callable[..., None]) -> None:
        self.samples, self.send_results = samples, send_results
        # By request ID: whether it streams, and the number of tokens that have been sent.
        self.requests: dict[int, tuple[bool, int]] = {}
        # A request can change only the settings that are not neutral here.
        sampling = {"temperature": 0.5, "top_k": 2, "top_p": 0.5} if samples else {}
        self.manager = model.init_continuous_batching(
            transformers.GenerationConfig(do_sample=samples, eos_token_id=-1, **sampling),
            transformers.ContinuousBatchingConfig(
                page_size=PAGE_TOKENS,
                num_blocks=cache_pages(model),
                max_batch_tokens=BATCH_TOKENS,
                max_requests_per_batch=BATCH_REQUESTS,
                per_request_processors=True,
                # It would download a kernel.
                auto_switch_to_flash=False,
            ),
        )
        if samples:
            self.manager.logit_processor.logits_processor.insert(0, FirstOfEquals())
        self.manager.warmup()
        self.max_tokens = self.manager.batch_processor.cache.max_single_request_tokens
        self.manager.start()
        self.reader = threading.Thread(target=self._read, daemon=True)
        self.reader.start()

    def add(self, request_id: int, prompt: list[int], settings: dict[str, Any], stream: bool) -> None:
        options = {name: settings[name] for name in ("max_new_tokens", "eos_token_id")}
        if settings["do_sample"]:
            for name, default in SAMPLING.items():
                options[name] = default if settings[name] is None else type(default)(settings[name])
            # A lower temperature could overflow, which would fail the whole batch.
            options.update(top_k=options["top_k"] or 2**31 - 1, temperature=max(options["temperature"], 1e-5))
        elif self.samples:
            options.update(SAMPLING, top_k=1)
        self.requests[request_id] = stream, 0
        if not self.manager.add_request(prompt, str(request_id), streaming=stream, **options):
            raise RuntimeError("The batch has failed.")

    def cancel(self, request_id: int) -> None:
        if self.requests.pop(request_id, None):
            self.manager.cancel_request(str(request_id))

    def finish(self) -> None:
        """Waits for the requests, and frees the cache."""
        self.manager.stop()
        self.reader.join()

    def _read(self) -> None:
        is_running = True
        while is_running:
            is_running = self.manager.is_running()
            ids, tokens, ended = [], [], []
            output = self.manager.get_result(timeout=0.05)
            while output:
                request_id, answer = int(output.request_id), output.generated_tokens
                stream, sent = self.requests.get(request_id, (False, 0))
                if stream:
                    ids += [request_id] * len(answer[sent:])
                    tokens += answer[sent:]
                    self.requests[request_id] = stream, len(answer)
                if output.is_finished() and self.requests.pop(request_id, None):
                    ended.append((request_id, RuntimeError(output.error) if output.error else answer))
                output = self.manager.get_result(timeout=0)
            if ids or ended:
                self.send_results(ids, tokens, ended)


class Runner(utils.GenerateRunner):
    """Its one thread takes the requests in order, and either adds them to the batch or generates them alone."""

    def __init__(self, model: Any, processor: Any, send_results: Callable[..., None]) -> None:
        super().__init__(model, processor, send_results)
        self.batch: Batch | None = None
        # The longest request that the batch can hold.
        self.max_tokens = 0
        attention = model.config._attn_implementation
        try:
            if not isinstance(processor, transformers.PreTrainedTokenizerBase):
                raise ValueError("it takes more than text")
            check_model(model)
            self.max_tokens = self._batch_for(bool(model.generation_config.do_sample)).max_tokens
        except Exception as error:
            if model.config._attn_implementation != attention:
                model.set_attn_implementation(attention)
            print(f"The model answers one request at a time: {error}.", flush=True)

    def generate(self, request_id: int, inputs: dict, generation_kwargs: dict, stream: bool) -> None:
        length = utils.prompt_length(inputs) + generation_kwargs["max_new_tokens"]
        if length > self.max_tokens or unbatched_settings(generation_kwargs):
            self.submit(NO_REQUEST, lambda *_: self._finish_batch(), (), False)
            return super().generate(request_id, inputs, generation_kwargs, stream)
        self.unfinished_request_ids.add(request_id)
        request = request_id, inputs["input_ids"][0].tolist(), generation_kwargs, stream
        self.submit(NO_REQUEST, lambda *_: self._join(*request), (), False)

    def cancel(self, request_id: int) -> None:
        super().cancel(request_id)
        if batch := self.batch:
            batch.cancel(request_id)

    def _join(self, request_id: int, prompt: list[int], settings: dict[str, Any], stream: bool) -> None:
        try:
            self._batch_for(bool(settings["do_sample"])).add(request_id, prompt, settings, stream)
        except Exception as error:
            self.send_results([], [], [(request_id, RuntimeError(f"{type(error).__name__}: {error}"))])
        with self.lock:
            self.unfinished_request_ids.discard(request_id)
            is_cancelled = request_id in self.cancelled_request_ids
            self.cancelled_request_ids.discard(request_id)
        if is_cancelled:
            self.cancel(request_id)

    def _batch_for(self, samples: bool) -> Batch:
        """A batch that samples sorts all scores at each step, so a greedy one stays until a request samples."""
        if self.batch and (samples > self.batch.samples or not self.batch.manager.is_running()):
            self._finish_batch()
        self.batch = self.batch or Batch(self.model, samples, self.send_results)
        return self.batch

    def _finish_batch(self) -> None:
        if self.batch:
            self.batch.finish()
            self.batch = None
