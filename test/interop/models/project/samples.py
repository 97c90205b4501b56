"""Writes an image and recordings into the working directory."""

import subprocess

import av
from PIL import Image, ImageDraw


def write_image():
    image = Image.new("RGB", (320, 240), "skyblue")
    ImageDraw.Draw(image).ellipse((80, 40, 240, 200), "orange", "black", 6)
    image.save("image.png")


def write_speech(name, text):
    """Writes 16-bit mono WAV at 16 kHz, which no decoder has to resample."""
    subprocess.run(["espeak-ng", "-s", "130", "-w", "spoken.wav", text], check=True)
    convert("spoken.wav", name, "pcm_s16le", 16000)


def convert(source, target, codec, rate=48000):
    with av.open(source) as reader, av.open(target, "w") as writer:
        stream = writer.add_stream(codec, rate=rate, layout="mono")
        for frame in [*reader.decode(audio=0), None]:
            writer.mux(stream.encode(frame))
