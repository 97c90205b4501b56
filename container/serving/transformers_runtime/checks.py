"""Limits on what a caller sends. Each function raises Refusal."""

from __future__ import annotations

import copy
import threading
from typing import Any, Sequence

from model_server import Refusal, parse_object

MAX_JSON_VALUES = 1_000_000
# Tokenizing takes a hundred bytes per character, so far too long texts are not tokenized.
MAX_CHARACTERS_PER_TOKEN = 32


def parse_json(body: bytes | bytearray) -> dict[str, Any]:
    # A parsed value takes thirty times the memory of "[],".
    if body.count(b",") + body.count(b"[") + body.count(b"{") > MAX_JSON_VALUES:
        raise Refusal("The request has too many values. Send fewer inputs at a time.", 413)
    return parse_object(body)


def number(name: str, value: Any, least: float, most: float, kind: type = int) -> Any:
    if isinstance(value, bool) or not isinstance(value, (int, kind)) or not least <= value <= most:
        raise Refusal(f"{name} must be {'an integer' if kind is int else 'a number'} from {least} to {most}.")
    return kind(value)


def choice(name: str, value: Any, *allowed: object) -> Any:
    if value not in allowed:
        raise Refusal(f"{name} must be one of: {', '.join(str(one) for one in allowed if one is not None)}.")
    return value


def texts(name: str, value: Any, most: int, longest: int | None = None) -> list[str]:
    """Returns a text, or a list of at most `most` texts, as a list."""
    found = [value] if isinstance(value, str) else value
    if not isinstance(found, list) or not 0 < len(found) <= most or not all(isinstance(one, str) for one in found):
        raise Refusal(f"{name} must be a text, or a list of 1 to {most} texts.")
    if longest and any(len(one) > longest for one in found):
        raise Refusal(f"Each text in {name} can have at most {longest} characters.")
    return found


class TokenLimit:
    """Refuses texts that the libraries would truncate without a warning, or fail on."""

    def __init__(self, tokenizer: Any, limit: int, remedy: str = "") -> None:
        # A tokenizer fails if one thread changes its truncation while another uses it.
        self.tokenizer, self.lock = copy.deepcopy(tokenizer), threading.Lock()
        self.limit, self.remedy = limit, remedy

    def check(self, name: str, parts: Sequence[str], truncate: bool | None = False) -> tuple[list[str], int]:
        """Returns a text or a pair, cut far beyond the limit, and the number of tokens that the model gets."""
        kept = [part[: self.limit * MAX_CHARACTERS_PER_TOKEN] for part in parts]
        try:
            with self.lock:
                count = len(self.tokenizer(*kept, verbose=False)["input_ids"])
        except (TypeError, UnicodeError):
            raise Refusal(f"{name} is not valid Unicode.")
        is_cut = kept != list(parts)
        if not truncate and (is_cut or count > self.limit):
            size = f"{sum(map(len, parts))} characters" if is_cut else f"{count} tokens"
            raise Refusal(f"{name} has {size}, but the model takes at most {self.limit} tokens. Split it{self.remedy}.")
        return kept, min(count, self.limit)
