"""Three common tasks whose pipelines Transformers 5 has removed. The results have the form of those of version 4."""

from __future__ import annotations

from typing import Any

import torch
import transformers

from model_server import Refusal

from .model import Model


class Generation:
    """Summarization and translation (text2text-generation), or captions and OCR (image-to-text)."""

    def __init__(self, model: Model) -> None:
        is_text = model.task == "text2text-generation"
        self.model = model.load(*(["ForSeq2SeqLM"] if is_text else ["ForImageTextToText", "ForVision2Seq"]))
        self.tokenizer = model.tokenizer()
        self.images = None if is_text else transformers.AutoImageProcessor.from_pretrained(model.path, **model.trust)

    def __call__(
        self, value: Any, truncation: bool = False, max_length: int | None = None, **parameters: Any
    ) -> list[dict]:
        if self.images:
            inputs = self.images(value, return_tensors="pt").to(self.model.dtype)
        else:
            inputs = self.tokenizer(value, truncation=truncation, max_length=max_length, return_tensors="pt")
            inputs.pop("token_type_ids", None)
        config = self.model.generation_config
        # Without a limit of the model's own, the library would stop after 20 tokens.
        if not config.max_new_tokens and (config.max_length or 0) <= 20:
            parameters.setdefault("max_new_tokens", 256)
        tokens = self.model.generate(**inputs.to(self.model.device), **parameters)[0]
        return [{"generated_text": self.tokenizer.decode(tokens, skip_special_tokens=True)}]


class QuestionAnswering:
    def __init__(self, model: Model) -> None:
        self.model, self.tokenizer = model.load("ForQuestionAnswering"), model.tokenizer()

    @torch.no_grad()
    def __call__(self, value: dict[str, str], max_answer_len: int = 15) -> dict[str, Any]:
        """Returns the most likely span of the context."""
        inputs = self.tokenizer(value["question"], value["context"], return_tensors="pt")
        in_context = torch.tensor([part == 1 for part in inputs.sequence_ids()])
        if not in_context.any():
            raise Refusal("The context is empty.")
        output = self.model(**inputs.to(self.model.device))
        # The first token stands for "no answer", and takes its share of the probability.
        is_candidate = in_context | (torch.arange(len(in_context)) == 0)
        starts, ends = (
            logits[0].float().cpu().masked_fill(~is_candidate, -torch.inf).softmax(0) * in_context
            for logits in (output.start_logits, output.end_logits)
        )
        scores = torch.outer(starts, ends).triu().tril(max_answer_len - 1)
        words = map(inputs.token_to_word, divmod(int(scores.argmax()), len(ends)))
        first, last = (inputs.word_to_chars(word, sequence_index=1) for word in words)
        answer = value["context"][first.start : last.end]
        return {"score": float(scores.max()), "start": first.start, "end": last.end, "answer": answer}
