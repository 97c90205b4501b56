"""Converts the values of NumPy, PyTorch, Pillow and Matplotlib without importing these packages."""

from __future__ import annotations

import json
import math
import os
import pickle
import shutil
import struct
import sys
import warnings
import zlib
from pathlib import Path
from typing import Any, Iterator, Mapping

from ._errors import warn


def metric_value(value: Any) -> float | str:
    """Returns a float, or the API's spelling of NaN and the infinities."""
    number = float(value.item() if hasattr(value, "item") else value)
    return number if math.isfinite(number) else json.dumps(number)


def text_value(value: Any) -> str:
    # NumPy prints float32(0.1) as 0.1, whereas a tensor prints as "tensor(0.1000)".
    return str(value.tolist() if hasattr(value, "detach") else value)


def flatten(values: Any, prefix: str = "") -> Iterator[tuple[str, Any]]:
    """Yields the entries of a mapping or the attributes of an object. Keys of nested mappings are joined with dots."""
    for key, value in (values if hasattr(values, "items") else vars(values)).items():
        if isinstance(value, Mapping) and value:
            yield from flatten(value, f"{prefix}{key}.")
        else:
            yield f"{prefix}{key}", value


def copy(source: str | os.PathLike[str], target: Path) -> None:
    if not os.path.isdir(source):
        shutil.copyfile(source, target)
        return
    if Path(source).resolve() in target.resolve().parents:
        raise ValueError("The directory contains the temporary directory. Log a subdirectory instead.")
    # Unlike copytree, this does not copy read-only modes, which would prevent the cleanup.
    target.mkdir()
    for child in Path(source).iterdir():
        if child.is_dir() or child.is_file():
            copy(child, target / child.name)


def write_image(image: Any, target: Path) -> None:
    if isinstance(image, (str, os.PathLike)):
        return write_image(Path(image).read_bytes(), target)
    if hasattr(image, "savefig"):
        image.savefig(target, format="png")
    elif hasattr(image, "save"):
        image.save(target, format="png")
    elif not isinstance(image, bytes):
        target.write_bytes(_encode_png(image.tolist() if hasattr(image, "tolist") else image))
    elif image.startswith(b"\x89PNG"):
        target.write_bytes(image)
    else:
        raise ValueError("The file is not a PNG image. Open it with Pillow, or use log_artifact.")


def _encode_png(rows: Any) -> bytes:
    """Encodes nested lists as specified in https://www.w3.org/TR/png-3/."""
    color_types = {1: 0, 3: 2, 4: 6}
    if not isinstance(rows[0][0], list):
        rows = [[[value] for value in row] for row in rows]
    elif len(rows[0][0]) not in color_types:
        rows = [list(zip(*channels)) for channels in zip(*rows)]
    pixel = rows[0][0]
    if len(pixel) not in color_types or isinstance(pixel[0], list):
        raise ValueError("Expected the shape (H, W), (H, W, C) or (C, H, W), with 1, 3 or 4 channels.")
    scale = 255 if isinstance(pixel[0], (float, bool)) else 1
    lines = (bytes([0, *(round(min(255, max(0, value * scale))) for one in row for value in one)]) for row in rows)
    header = struct.pack(">IIBB3x", len(rows[0]), len(rows), 8, color_types[len(pixel)])
    chunks = b"IHDR" + header, b"IDAT" + zlib.compress(b"".join(lines)), b"IEND"
    return b"\x89PNG\r\n\x1a\n" + b"".join(
        struct.pack(">I", len(chunk) - 4) + chunk + struct.pack(">I", zlib.crc32(chunk)) for chunk in chunks
    )


def write_model(model: Any, example_input: Any, target: Path) -> None:
    """Creates a directory in a format that the model registry detects."""
    is_path, torch = isinstance(model, (str, os.PathLike)), sys.modules.get("torch")
    if is_path and os.path.isdir(model):
        return copy(model, target)
    target.mkdir()
    if is_path:
        copy(model, target / Path(model).name)
    elif torch and isinstance(model, torch.nn.Module):
        _write_module(torch, model, example_input, str(target / "model.pt"))
    elif torch and isinstance(model, Mapping):
        torch.save(model, target / "model.pt")
    else:
        with open(target / "model.pkl", "wb") as file:
            pickle.dump(model, file, protocol=4)


def _write_module(torch: Any, model: Any, example_input: Any, file: str) -> None:
    # torch.compile and data parallelism wrap the module.
    wrappers = torch.nn.DataParallel, torch.nn.parallel.DistributedDataParallel
    while hasattr(model, "_orig_mod") or isinstance(model, wrappers):
        model = model._orig_mod if hasattr(model, "_orig_mod") else model.module
    modes = [(module, module.training) for module in model.modules()]
    try:
        # Tracing in training mode would record dropout, and update the statistics of batch normalization.
        model.eval()
        with warnings.catch_warnings():
            warnings.filterwarnings("ignore", ".*(deprecated|not supported in Python)")
            (torch.jit.script(model) if example_input is None else torch.jit.trace(model, example_input)).save(file)
    except Exception as error:
        torch.save(model.state_dict(), file)
        cause = str(error).strip().partition("\n")[0]
        warn(
            f"Saved only the state_dict of {type(model).__name__}, because TorchScript failed ({cause}). "
            "To serve the model, pass example_input to save_model, or use `submarine serve --script`."
        )
    finally:
        for module, training in modes:
            module.training = training
