"""Calls served models through the gateway, which is also open to tasks with `call_endpoints`."""

from __future__ import annotations

import base64
import os
import uuid
from pathlib import Path
from typing import Any, Sequence
from urllib.parse import quote

from ._errors import SubmarineError
from ._transport import Request, Transport


class ModelCalls:
    """The calls of `client.endpoints`. `name` is NAME or OWNER/NAME. They raise SubmarineError, and are not retried."""

    _transport: Transport

    def chat(
        self,
        name: str,
        messages: str | Sequence[dict[str, Any]],
        *,
        images: Sequence[bytes | str | os.PathLike[str]] = (),
        **options: Any,
    ) -> str:
        """Returns the answer to one message, or to a list in OpenAI's form, without the model's reasoning.

        `images` are added to the last message, each given as its content or its path. `options` are such as
        `max_tokens`. Raises SubmarineError "token_limit" if the model reaches that limit while it is still reasoning.
        """
        history = [{"role": "user", "content": messages}] if isinstance(messages, str) else list(messages)
        if images:
            history[-1] = _with_images(history[-1], images)
        choice = self._post("/v1/chat/completions", {"model": name, "messages": history, **options})["choices"][0]
        message = choice["message"]
        answer = str(message.get("content") or "")
        if not (message.get("reasoning_content") or message.get("reasoning")):
            return answer
        if not answer.strip() and choice.get("finish_reason") == "length":
            problem = f"{name} reached its token limit while reasoning. Raise max_tokens, or shorten the prompt."
            raise SubmarineError("token_limit", problem)
        return answer.lstrip("\n")

    def embed(self, name: str, texts: str | Sequence[str], **options: Any) -> Any:
        """Returns a list of floats for one text, or such a list for each of several texts."""
        given = [texts] if isinstance(texts, str) else list(texts)
        data = self._post("/v1/embeddings", {"model": name, "input": given, **options})["data"]
        vectors = [one["embedding"] for one in sorted(data, key=lambda one: one["index"])]
        return vectors[0] if isinstance(texts, str) else vectors

    def rerank(self, name: str, query: str, documents: Sequence[str], **options: Any) -> list[dict[str, Any]]:
        """Returns `{"index", "score", "text"}` for each document, best first. `top_n` limits their number."""
        results = self._post("/v1/rerank", {"model": name, "query": query, "documents": list(documents), **options})
        ranked = sorted(results["results"], key=lambda one: -one["relevance_score"])
        return [
            {"index": one["index"], "score": one["relevance_score"], "text": documents[one["index"]]} for one in ranked
        ]

    def transcribe(self, name: str, audio: bytes | str | os.PathLike[str], **options: Any) -> str:
        """Returns the text of an audio file, given as its content or its path. `options` are such as `language`."""
        boundary = uuid.uuid4().hex
        fields = {"model": name, **options, "response_format": "json"}
        parts = [(f'name="{key}"', str(value).encode()) for key, value in fields.items()]
        parts.append(('name="file"; filename="audio"', audio if isinstance(audio, bytes) else Path(audio).read_bytes()))
        body = b"".join(
            f"--{boundary}\r\nContent-Disposition: form-data; {head}\r\n\r\n".encode() + content + b"\r\n"
            for head, content in parts
        )
        content_type = f"multipart/form-data; boundary={boundary}"
        return str(self._post("/v1/audio/transcriptions", body + f"--{boundary}--\r\n".encode(), content_type)["text"])

    def predict(self, name: str, inputs: Any, **parameters: Any) -> Any:
        """Returns the predictions of any other model. Pass an image or audio file as bytes or as a `pathlib.Path`."""
        endpoint = quote(name if "/" in name else f"-/{name}")
        body = {"inputs": _encoded(inputs), **({"params": parameters} if parameters else {})}
        return self._post(f"/endpoints/{endpoint}/invocations", body)["predictions"]

    def _post(self, path: str, body: Any, content_type: str | None = None) -> Any:
        return self._transport.send(Request("POST", path, body, content_type=content_type, is_for_gateway=True))


def _with_images(message: dict[str, Any], images: Sequence[bytes | str | os.PathLike[str]]) -> dict[str, Any]:
    # Servers recognize the format by the content.
    urls = [f"data:image/jpeg;base64,{_encoded(Path(one) if isinstance(one, str) else one)}" for one in images]
    content = message["content"]
    parts = [{"type": "text", "text": content}] if isinstance(content, str) else content
    return {**message, "content": [*({"type": "image_url", "image_url": {"url": url}} for url in urls), *parts]}


def _encoded(value: Any) -> Any:
    if isinstance(value, (bytes, os.PathLike)):
        return base64.b64encode(value if isinstance(value, bytes) else Path(value).read_bytes()).decode()
    if isinstance(value, (list, tuple)):
        return [_encoded(one) for one in value]
    return value.tolist() if hasattr(value, "tolist") else value
