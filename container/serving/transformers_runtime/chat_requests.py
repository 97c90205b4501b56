"""Checks a request to a language model before `transformers serve` gets it. Each function raises Refusal."""

from __future__ import annotations

import re
from typing import Any

from model_server import Refusal

from . import checks, media

MAX_IMAGES = 8
MAX_IMAGE_PIXELS = 16_000_000
# The library ignores these fields, so only the values that change nothing are accepted.
UNSUPPORTED = {
    "n": [1],
    "best_of": [1],
    "echo": [],
    "suffix": [],
    "logprobs": [],
    "top_logprobs": [],
    "presence_penalty": [],
    "functions": [],
    "tool_choice": ["auto", "none"],
    "response_format": [{"type": "text"}],
    "text": [{"format": {"type": "text"}}],
    "previous_response_id": [],
    "background": [],
    # It would pass any argument to `generate`.
    "generation_config": [],
}
RANGES = {
    "temperature": (0, 2, float),
    "top_p": (0, 1, float),
    "frequency_penalty": (-0.99, 2, float),
    "seed": (-(2**63), 2**63 - 1),
    **{name: (1, 2**31) for name in ("max_tokens", "max_completion_tokens", "max_output_tokens")},
}


def check_fields(request: dict[str, Any], context: int) -> dict[str, Any]:
    """Returns the request for the library. It has no `model`, which the library would try to load."""
    body = {name: value for name, value in request.items() if value is not None and name != "model"}
    for name, neutral in UNSUPPORTED.items():
        value = body.pop(name, None)
        if value and value not in neutral:
            raise Refusal(f"The runtime transformers does not support this value of {name}. Omit it.")
    if request.get("tool_choice") == "none":
        body.pop("tools", None)
    for name in RANGES.keys() & body.keys():
        checks.number(name, body[name], *RANGES[name])
    # The library computes a table of the whole vocabulary for each stop string.
    if stop := body.pop("stop", None):
        body["stop"] = [one for one in checks.texts("stop", stop, 8, 64) if one] or None
    if bias := body.pop("logit_bias", None):
        checks.number("The size of logit_bias", len(bias), 1, 1024)
        body["logit_bias"] = {token: checks.number("logit_bias", one, -100, 100, float) for token, one in bias.items()}
    # Other names would be arguments of the tokenizer, such as another template.
    for name, value in body.get("chat_template_kwargs", {}).items():
        checks.choice("A name in chat_template_kwargs", name, "enable_thinking", "thinking", "reasoning_effort")
        checks.choice(name, value, True, False, "low", "medium", "high")
    check_size(characters(body.get("prompt")), context)
    return body


def check_size(size: int, context: int) -> None:
    if size > context * checks.MAX_CHARACTERS_PER_TOKEN:
        raise Refusal(f"The prompt has about {size} characters, but the limit is {context} tokens. Shorten it.")


def characters(value: object) -> int:
    if isinstance(value, dict):
        return 1 + sum(len(key) + characters(one) for key, one in value.items())
    return 1 + sum(map(characters, value)) if isinstance(value, list) else len(str(value))


def check_content(messages: list[dict], tools: object, takes_images: bool, context: int) -> None:
    """The library would fetch URLs and read paths, and would drop the parts that the model cannot take."""
    parts = [part for one in messages if not isinstance(one.get("content"), str) for part in one.get("content") or []]
    images = [part for part in parts if part["type"] not in ("text", "input_text", "output_text")]
    if images and not takes_images or any(part["type"] not in ("image_url", "input_image") for part in images):
        raise Refusal(f"This model takes only text{' and images' if takes_images else ''}.")
    checks.number("The number of images", len(images), 0, MAX_IMAGES)
    urls = [one["url"] if isinstance(one, dict) else one for one in (part["image_url"] for part in images)]
    check_size(characters([messages, tools]) - sum(map(len, urls)), context)
    for url in urls:
        if not re.match(r"data:image/[\w.+-]+;base64,", url):
            raise Refusal("Send an image as a data: URL. Paths and other URLs are not read.")
        media.decode_image(media.from_base64(url), MAX_IMAGE_PIXELS)
