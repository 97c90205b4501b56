"""POST /v1/embeddings and POST /v1/rerank, with sentence-transformers."""

from __future__ import annotations

import base64
import functools
from argparse import Namespace
from email.message import Message
from typing import Any, Callable, Iterable, Sequence

import numpy
import sentence_transformers

from model_server import Refusal

from . import checks
from .batcher import Batcher
from .model import Model

MAX_INPUTS = 2048
REMEDY = ', or send "truncate": true to use only its start'


class Encoder:
    run: Callable

    def __init__(self, kind: type, model: Model, options: Namespace) -> None:
        model.check_tokenizer()
        dtype = {"model_kwargs": model.dtype} if model.dtype else {}
        self.model = kind(model.path, device=model.device, **model.trust, **dtype)
        # For each batch, the library checks the mode and device of every layer. That takes as long as a short text.
        for name in ("eval", "_resolve_inference_device"):
            if hasattr(self.model, name):
                setattr(self.model, name, functools.lru_cache(getattr(self.model, name)))
        self.name, self.truncate = options.name, options.truncate
        limit = getattr(self.model, "max_seq_length", None) or self.model.tokenizer.model_max_length
        self.tokens = checks.TokenLimit(self.model.tokenizer, limit, REMEDY)
        self.batcher = Batcher(self.run, model.gpus > 0)

    def check(self, name: str, inputs: Iterable[Sequence[str]], request: dict) -> Iterable[tuple]:
        """Returns the inputs for the model, and their numbers of tokens."""
        truncate = checks.choice("truncate", request.get("truncate", self.truncate), True, False)
        return zip(*(self.tokens.check(f"{name}[{at}]", parts, truncate) for at, parts in enumerate(inputs)))


class Embeddings(Encoder):
    path = "/v1/embeddings"

    def __init__(self, model: Model, options: Namespace) -> None:
        super().__init__(sentence_transformers.SentenceTransformer, model, options)
        self.dimensions = len(self.run(["Test"], "")[0])

    def run(self, texts: list, prompt: str) -> numpy.ndarray:
        return self.model.encode(texts, prompt=prompt or None, batch_size=len(texts), show_progress_bar=False)

    def __call__(self, body: bytearray, _headers: Message) -> dict[str, Any]:
        request = checks.parse_json(body)
        given = request.get("input")
        if isinstance(given, list) and given and isinstance(given[0], (int, list)):
            raise Refusal("input must be text, not token IDs. In LangChain, set check_embedding_ctx_length=False.")
        encoding = checks.choice("encoding_format", request.get("encoding_format"), None, "float", "base64")
        dimensions = checks.number("dimensions", request.get("dimensions") or self.dimensions, 1, self.dimensions)
        prompt_name = request.get("prompt_name") or self.model.default_prompt_name
        prompt = self.model.prompts.get(checks.choice("prompt_name", prompt_name, None, *self.model.prompts)) or ""
        inputs = ([prompt + one] for one in checks.texts("input", given, MAX_INPUTS))
        texts, tokens = self.check("input", inputs, request)
        vectors = self.batcher([text[len(prompt) :] for (text,) in texts], tokens, prompt)
        data = [
            {"object": "embedding", "index": at, "embedding": encode(vector, dimensions, encoding)}
            for at, vector in enumerate(vectors)
        ]
        return {"object": "list", "data": data, "model": self.name, "usage": usage(tokens)}


class Reranking(Encoder):
    path = "/v1/rerank"

    def __init__(self, model: Model, options: Namespace) -> None:
        super().__init__(sentence_transformers.CrossEncoder, model, options)
        # The library would add a head with random weights.
        saved = "" if model.is_adapter else "".join(model.config().architectures or [])
        if "Classification" in type(self.model.model).__name__ and saved.endswith(("Model", "LM")):
            raise Refusal("The model was not trained for reranking. Check --task.")
        if numpy.ndim(self.run([("Test", "Test")], "")[0]):
            raise Refusal("The model has several labels, so it cannot rerank. Use --task text-classification.")

    def run(self, pairs: list, _option: str) -> numpy.ndarray:
        return self.model.predict(pairs, batch_size=len(pairs), show_progress_bar=False)

    def __call__(self, body: bytearray, _headers: Message) -> dict[str, Any]:
        request = checks.parse_json(body)
        query, documents = request.get("query"), request.get("documents")
        if not isinstance(query, str):
            raise Refusal("query must be a text.")
        if isinstance(documents, list):
            documents = [one.get("text") if isinstance(one, dict) else one for one in documents]
        documents = checks.texts("documents", documents, MAX_INPUTS)
        top_n = checks.number("top_n", request.get("top_n") or len(documents), 1, 10**9)
        pairs, tokens = self.check("The query with documents", ((query, one) for one in documents), request)
        scores = self.batcher(pairs, tokens)
        results = [
            {"index": at, "relevance_score": float(scores[at]), "document": {"text": documents[at]}}
            for at in sorted(range(len(scores)), key=lambda at: -scores[at])[:top_n]
        ]
        return {"model": self.name, "results": results, "usage": usage(tokens)}


def encode(vector: numpy.ndarray, dimensions: int, encoding: str | None) -> str | list[float]:
    if dimensions < len(vector):
        # As with OpenAI, a shortened unit vector is a unit vector.
        vector = vector[:dimensions] * (numpy.linalg.norm(vector) / (numpy.linalg.norm(vector[:dimensions]) or 1))
    return base64.b64encode(vector.astype("<f4").tobytes()).decode() if encoding == "base64" else vector.tolist()


def usage(tokens: Sequence[int]) -> dict[str, int]:
    return {"prompt_tokens": sum(tokens), "total_tokens": sum(tokens)}
