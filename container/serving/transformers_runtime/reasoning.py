"""Describes the answers of reasoning models that the library does not know, such as DeepSeek-R1-Distill."""

from __future__ import annotations

from typing import Any

TAGS = [("<think>", "</think>"), ("[THINK]", "[/THINK]")]


def reasoning_template(tokenizer: Any, chat_template: str, config: Any) -> dict[str, Any] | None:
    """Returns a response template that separates the reasoning from the answer, or None without known tags."""
    tags = next((pair for pair in TAGS if any(tag in chat_template for tag in pair)), None)
    if not tags:
        return None
    question = "Is this the question?"
    options = {"chat_template": chat_template, "add_generation_prompt": True, "tokenize": False}
    try:
        prompt = tokenizer.apply_chat_template([{"role": "user", "content": question}], **options)
    except Exception as error:
        # A template can raise anything, for example if it needs a system message.
        print(f"Warning: The reasoning stays in the answers, because the chat template failed: {error}", flush=True)
        return None
    # The prompt may already open or close the reasoning, so the answer starts before those tags.
    anchor = prompt.partition(question)[2].partition(tags[0])[0].partition(tags[1])[0].strip()
    ids = getattr(config.get_text_config(), "eos_token_id", None)
    ends = {tokenizer.eos_token, *tokenizer.convert_ids_to_tokens([ids] if isinstance(ids, int) else ids or [])} - {
        None
    }
    if not anchor or not ends:
        return None
    return {
        "defaults": {"role": "assistant"},
        "start_anchor": anchor,
        "fields": {
            "reasoning_content": {"open": tags[0], "close": tags[1], "content": "text"},
            "content": {"close": sorted(ends), "content": "text"},
        },
    }
