"""POST /v1/audio/transcriptions, with the speech pipeline. `transformers serve` reads only the first 30 seconds."""

from __future__ import annotations

import re
import threading
from email.message import Message
from typing import Any

import av  # noqa: F401 (A missing decoder must fail the start, not the first request.)
import transformers

from model_server import Refusal

from . import checks, media
from .model import Model

WINDOW_SECONDS = 30


class Transcription:
    path = "/v1/audio/transcriptions"

    def __init__(self, model: Model) -> None:
        self.pipeline = transformers.pipeline(
            "automatic-speech-recognition",
            model.load("ForCTC", "ForTDT", "ForSpeechSeq2Seq"),
            tokenizer=model.tokenizer(),
            feature_extractor=model.feature_extractor(),
            **model.placement,
        )
        self.is_whisper, self.lock = self.pipeline.type == "seq2seq_whisper", threading.Lock()

    def __call__(self, body: bytearray, headers: Message) -> str | dict:
        with self.lock:
            form = parse_form(body, headers)
            audio = form.pop("file", None)
            if audio is None:
                raise Refusal("Send the audio in the field file of a multipart form.")
            fields = {name: value[:4096].decode(errors="replace") for name, value in form.items() if value}
            formats = ["json", "text", *(["verbose_json", "srt", "vtt"] if self.is_whisper else [])]
            form_of_reply = checks.choice("response_format", fields.get("response_format", "json"), *formats)
            checks.choice("stream", fields.get("stream", "false").lower(), "false")
            checks.choice("timestamp_granularities", fields.get("timestamp_granularities[]"), None, "segment")
            rate = self.pipeline.feature_extractor.sampling_rate
            samples = media.decode_audio(audio, rate)
            seconds = len(samples) / rate
            try:
                result = self.pipeline(samples, **self.arguments(fields, seconds, form_of_reply not in formats[:2]))
            except ValueError as error:
                raise Refusal(str(error)[:300])
        return reply(result, seconds, form_of_reply)

    def arguments(self, fields: dict[str, str], seconds: float, needs_times: bool) -> dict[str, Any]:
        is_long = seconds > WINDOW_SECONDS
        if not self.is_whisper:
            return {"chunk_length_s": WINDOW_SECONDS} if is_long else {}
        generation = {}
        if "language" in fields and getattr(self.pipeline.model.generation_config, "is_multilingual", True):
            generation.update(language=fields["language"], task="transcribe")
        if "prompt" in fields:
            prompt = self.pipeline.tokenizer.get_prompt_ids(fields["prompt"], return_tensors="pt")
            checks.number("The number of tokens in prompt", len(prompt), 1, 180)
            generation["prompt_ids"] = prompt.to(self.pipeline.device)
        if float(fields.get("temperature", 0)):
            generation["temperature"] = checks.number("temperature", float(fields["temperature"]), 0, 1, float)
        # Whisper needs the times to continue after each window.
        return {"generate_kwargs": generation, **({"return_timestamps": True} if is_long or needs_times else {})}


def parse_form(body: bytearray, headers: Message) -> dict[str, bytes]:
    """Returns the bytes of each field of a multipart form (RFC 7578)."""
    boundary = f"\r\n--{headers.get_boundary()}".encode()
    parts = (part.partition(b"\r\n\r\n") for part in (b"\r\n" + body).split(boundary, 64)[1:-1])
    named = ((re.search(rb'[; ]name="?([^";\r]*)', head[:4096]), value) for head, _, value in parts)
    return {name[1].decode(errors="replace"): value for name, value in named if name}


def reply(result: dict, seconds: float, form: str) -> str | dict:
    text = result["text"].strip()
    segments: list[dict] = [
        {"id": at, "start": chunk["timestamp"][0] or 0, "end": chunk["timestamp"][1] or seconds, "text": chunk["text"]}
        for at, chunk in enumerate(result.get("chunks", []))
    ]
    if form in ("srt", "vtt"):
        mark = "," if form == "srt" else "."
        clock = lambda at: f"{at // 3600:02.0f}:{at // 60 % 60:02.0f}:{at % 60:06.3f}".replace(".", mark)
        span = lambda one: f"{clock(one['start'])} --> {clock(one['end'])}"
        cues = [f"{one['id'] + 1}\n{span(one)}\n{one['text'].strip()}\n" for one in segments]
        return "\n".join(cues if form == "srt" else ["WEBVTT\n", *cues])
    details = {"duration": seconds, "segments": segments} if form == "verbose_json" else {}
    return text if form == "text" else {"text": text, **details, "usage": {"type": "duration", "seconds": seconds}}
