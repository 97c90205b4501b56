"""Decodes a caller's images and audio. The libraries would take a string as a path or a URL, so they never get one."""

from __future__ import annotations

import base64
import io
import re
from typing import Any

from model_server import Refusal

MAX_PIXELS = 50_000_000
# A processor scales up the shorter side, so a thin image can become huge.
MAX_ASPECT_RATIO = 50
MAX_AUDIO_SECONDS = 1800
IMAGE_FORMATS = ["JPEG", "PNG", "WEBP", "GIF", "BMP", "TIFF"]
# FFmpeg also knows playlists, which name other files and URLs.
AUDIO_FORMATS = "wav,mp3,flac,ogg,matroska,webm,mov,mp4,m4a,aac,aiff"


def from_base64(value: str | bytes | bytearray) -> bytes | bytearray:
    """Returns the bytes of a raw body, a base64 string or a data: URL."""
    if isinstance(value, (bytes, bytearray)):
        return value
    try:
        return base64.b64decode(re.sub(r"^data:[^,]{0,200},", "", value).replace("\n", ""), validate=True)
    except (TypeError, ValueError):
        raise Refusal("Send a file's content as base64 or as a data: URL. Paths and other URLs are not read.")


def decode_image(data: bytes | bytearray, max_pixels: int = MAX_PIXELS) -> Any:
    from PIL import Image, ImageOps

    try:
        image = Image.open(io.BytesIO(data), formats=IMAGE_FORMATS)
        width, height = image.size
        if width * height > max_pixels or max(image.size) > MAX_ASPECT_RATIO * min(image.size):
            limits = f"{max_pixels / 1e6:.2g} megapixels, and an aspect ratio of {MAX_ASPECT_RATIO}"
            raise Refusal(f"The image is {width}x{height} pixels, but the limits are {limits}. Resize it.")
        return ImageOps.exif_transpose(image).convert("RGB")
    except (OSError, ValueError, SyntaxError, Image.DecompressionBombError):
        raise Refusal(f"The image is damaged, too large, or not in one of the formats {', '.join(IMAGE_FORMATS)}.")


def image_url(image: Any) -> str:
    data = io.BytesIO()
    image.save(data, "PNG")
    return "data:image/png;base64," + base64.b64encode(data.getvalue()).decode()


def decode_audio(data: bytes | bytearray, rate: int, max_seconds: int = MAX_AUDIO_SECONDS) -> Any:
    """Returns mono samples at `rate` Hz, as float32 of shape (samples,)."""
    import av
    import numpy

    parts, samples = [], 0
    resampler = av.AudioResampler("flt", "mono", rate)
    allowed = {"format_whitelist": AUDIO_FORMATS, "protocol_whitelist": "none"}
    try:
        with av.open(io.BytesIO(data), options=allowed) as file:
            for frame in file.decode(audio=0):
                # The resampler's memory grows with the rate.
                if not 0 < frame.sample_rate <= 384_000:
                    raise ValueError
                samples += frame.samples / frame.sample_rate * rate
                if samples > max_seconds * rate:
                    raise Refusal(f"The audio is longer than {max_seconds} seconds. Split it.")
                parts += resampler.resample(frame)
        parts += resampler.resample(None)
    except (av.FFmpegError, IndexError, ValueError):
        raise Refusal("The audio is damaged, or not in one of the formats WAV, MP3, FLAC, Ogg, WebM and M4A.")
    if samples < rate / 10:
        raise Refusal("The audio is shorter than 0.1 seconds.")
    return numpy.concatenate([part.to_ndarray()[0] for part in parts])
