"""POST /invocations, with the pipelines of Transformers."""

from __future__ import annotations

import json
import re
from argparse import Namespace
from concurrent.futures import ThreadPoolExecutor
from email.message import Message
from typing import Any

import transformers

from model_server import MAX_BODY, Refusal, plain

from . import checks, former_pipelines, media
from .model import Model

MAX_INPUTS = 256
# These tasks compute a value for each pixel and class.
MAX_DENSE_PIXELS = 1_400_000
MAX_AUDIO_SECONDS = 60

ZERO_SHOT = "candidate_labels hypothesis_template"
GENERATION = "max_new_tokens min_new_tokens num_beams do_sample temperature top_p"
SEGMENTERS = "ForImageSegmentation ForSemanticSegmentation ForUniversalSegmentation"
# Each task has its kind of input, the classes AutoModel<head> that can load it, and the parameters for callers.
TASKS = {
    "text-classification": ("text", "ForSequenceClassification", "top_k function_to_apply truncation"),
    "token-classification": ("text", "ForTokenClassification", "aggregation_strategy ignore_labels"),
    "zero-shot-classification": ("text", "ForSequenceClassification", f"{ZERO_SHOT} multi_label truncation"),
    "question-answering": ("text", None, "max_answer_len"),
    "fill-mask": ("text", "ForMaskedLM", "top_k targets"),
    "text2text-generation": ("text", None, f"{GENERATION} truncation"),
    "image-classification": ("image", "ForImageClassification", "top_k function_to_apply"),
    "zero-shot-image-classification": ("image", "ForZeroShotImageClassification", ZERO_SHOT),
    "image-feature-extraction": ("image", "", "pool"),
    "object-detection": ("image", "ForObjectDetection", "threshold"),
    "image-segmentation": ("image", SEGMENTERS, "threshold subtask"),
    "depth-estimation": ("image", "ForDepthEstimation", ""),
    "image-to-text": ("image", None, GENERATION),
    "audio-classification": ("audio", "ForAudioClassification", "top_k function_to_apply"),
}
RANGES = {
    "top_k": (1, 1000),
    "max_answer_len": (1, 512),
    "max_new_tokens": (1, 500),
    "min_new_tokens": (0, 500),
    "num_beams": (1, 8),
    "temperature": (0.01, 2, float),
    "top_p": (0, 1, float),
    "threshold": (0, 1, float),
}
CHOICES = {
    "function_to_apply": ("sigmoid", "softmax", "none"),
    "aggregation_strategy": ("none", "simple", "first", "average", "max"),
    "subtask": ("semantic", "instance", "panoptic"),
}


def check_parameter(name: str, value: Any) -> Any:
    if name == "top_k" and value is None:
        return None
    if name in RANGES:
        return checks.number(name, value, *RANGES[name])
    if name == "hypothesis_template":
        # It is a format string, in which a width could fill the memory.
        if not isinstance(value, str) or not re.fullmatch(r"[^{}]{0,200}\{\}[^{}]{0,200}", value):
            raise Refusal("hypothesis_template must be a short text with one {} for the label.")
        return value
    if name in ("candidate_labels", "targets", "ignore_labels"):
        if name == "candidate_labels" and isinstance(value, str):
            value = [label.strip() for label in value.split(",", 100) if label.strip()]
        return value if name == "ignore_labels" and value == [] else checks.texts(name, value, 100, 200)
    return checks.choice(name, value, *CHOICES.get(name, (True, False)))


class Invocations:
    path = "/invocations"
    pipeline: Any

    def __init__(self, model: Model, options: Namespace) -> None:
        if model.task not in TASKS:
            raise Refusal(f"The task {model.task} is not known. Add --task.")
        # Requests take turns for each input, and only one decoded input is in memory.
        self.task, self.worker = model.task, ThreadPoolExecutor(1)
        self.kind, heads, parameters = TASKS[self.task]
        self.allowed = parameters.split()
        self.defaults = {"truncation": True} if options.truncate and "truncation" in self.allowed else {}
        if heads is not None:
            parts = {"tokenizer": model.tokenizer()} if self.kind == "text" or "zero-shot" in self.task else {}
            if self.kind == "image":
                parts["image_processor"] = model.path
            if self.kind == "audio":
                parts["feature_extractor"] = model.feature_extractor()
            self.pipeline = transformers.pipeline(self.task, model.load(*heads.split(" ")), **parts, **model.placement)
        elif self.task == "question-answering":
            self.pipeline = former_pipelines.QuestionAnswering(model)
        else:
            self.pipeline = former_pipelines.Generation(model)
        if self.kind == "audio":
            import av  # noqa: F401 (A missing decoder must fail the start, not the first request.)
        if self.kind == "text":
            tokenizer, config = self.pipeline.tokenizer, self.pipeline.model.config
            # A tokenizer that has no limit reports 10^30.
            limit = min(tokenizer.model_max_length, getattr(config, "max_position_embeddings", None) or 8192)
            tokenizer.model_max_length = limit
            remedy = ', or set the parameter "truncation": true' if "truncation" in self.allowed else ""
            self.tokens = checks.TokenLimit(tokenizer, limit, remedy)

    def __call__(self, body: bytearray, _headers: Message) -> dict[str, Any]:
        inputs, parameters = self.worker.submit(self.parse, body).result()
        if not isinstance(inputs, list):
            return {"predictions": self.worker.submit(self.predict, "inputs", inputs, parameters).result()}
        results, size = [], 0
        for at, one in enumerate(inputs):
            results.append(self.worker.submit(self.predict, f"inputs[{at}]", one, parameters).result())
            size += len(json.dumps(results[-1], default=plain))
            if size > MAX_BODY:
                raise Refusal(f"The answer is larger than {MAX_BODY >> 20} MiB. Send fewer inputs at a time.")
        # For a list, these pipelines return the best result of each input without a list around it.
        is_flat = self.task in ("text2text-generation", "text-classification") and "top_k" not in parameters
        return {"predictions": [one[0] for one in results] if is_flat else results}

    def parse(self, body: bytearray) -> tuple[Any, dict]:
        is_raw = self.kind != "text" and not re.match(rb"\s*\{", body)
        request = {"inputs": body} if is_raw else checks.parse_json(body)
        inputs = request.get("inputs")
        if inputs is None or (isinstance(inputs, list) and not 0 < len(inputs) <= MAX_INPUTS):
            raise Refusal(f'The request needs "inputs": one {self.kind}, or a list of 1 to {MAX_INPUTS}.')
        return inputs, self.parameters(request)

    def parameters(self, request: dict) -> dict:
        given = request.get("parameters") or request.get("params") or {}
        if not isinstance(given, dict) or not set(given) <= set(self.allowed):
            raise Refusal(f"The parameters of the task {self.task} are: {', '.join(self.allowed) or 'none'}.")
        if "candidate_labels" in self.allowed and "candidate_labels" not in given:
            raise Refusal('The request needs "parameters": {"candidate_labels": [...]}.')
        return {**self.defaults, **{name: check_parameter(name, value) for name, value in given.items()}}

    def predict(self, name: str, value: Any, parameters: dict) -> Any:
        if self.kind == "text":
            value = self.text(name, value, parameters)
        elif self.kind == "audio":
            rate = self.pipeline.feature_extractor.sampling_rate
            value = media.decode_audio(media.from_base64(value), rate, MAX_AUDIO_SECONDS)
        else:
            is_dense = self.task in ("image-segmentation", "depth-estimation")
            value = media.decode_image(media.from_base64(value), MAX_DENSE_PIXELS if is_dense else media.MAX_PIXELS)
        try:
            result = self.pipeline(value, **parameters)
        except (ValueError, transformers.pipelines.PipelineException) as error:
            raise Refusal(str(error)[:500])
        return [result] if self.task == "text-classification" and isinstance(result, dict) else with_image_urls(result)

    def text(self, name: str, value: Any, parameters: dict) -> str | dict[str, str]:
        is_pair = self.task == "question-answering" or (self.task == "text-classification" and isinstance(value, dict))
        keys = ("question", "context") if self.task == "question-answering" else ("text", "text_pair")
        parts = [value.get(key) for key in keys] if is_pair and isinstance(value, dict) else [value]
        if len(parts) != 1 + is_pair or not all(isinstance(part, str) for part in parts):
            expected = f"an object with the texts {keys[0]} and {keys[1]}" if is_pair else "a text"
            raise Refusal(f"{name} must be {expected}.")
        if self.task == "zero-shot-classification":
            template = parameters.get("hypothesis_template", "This example is {}.")
            parts.append(template.format(max(parameters["candidate_labels"], key=len)))
        parts, _ = self.tokens.check(name, parts, parameters.get("truncation"))
        # Each mask multiplies the size of the result.
        if self.task == "fill-mask" and value.count(self.pipeline.tokenizer.mask_token) > 16:
            raise Refusal(f"{name} has more than 16 masks.")
        return dict(zip(keys, parts)) if is_pair else parts[0]


def with_image_urls(result: Any) -> Any:
    """Replaces masks and depth maps, which are PIL images."""
    if isinstance(result, list) and result and isinstance(result[0], dict):
        return [with_image_urls(one) for one in result]
    if isinstance(result, dict):
        return {key: media.image_url(value) if hasattr(value, "getpixel") else value for key, value in result.items()}
    return result
