"""Prints those of the named packages whose compiled code does not load with the installed PyTorch. It needs no GPU.

Usage: python -I torch_check.py NAME...
"""

import ctypes
import importlib
import importlib.util
import os
import re
import sys
from pathlib import Path

# The dynamic loader names the missing library or symbol. Those of the GPU driver and of FFmpeg are not PyTorch's.
OF_TORCH = r"^lib(torch(_cpu|_cuda\w*|_hip)?|c10\w*|cudart)\.so|symbol: (_Z[A-Z]*(3c10|2at|5torch)|(aoti_)?torch_)"


def _loads(name):
    spec = importlib.util.find_spec(name)
    # These two compare their CUDA version with PyTorch's. The others need more than PyTorch for an import.
    if name in ("torchaudio", "torchvision"):
        try:
            importlib.import_module(name)
        except (ImportError, OSError, RuntimeError, AttributeError) as error:
            if not isinstance(error, ImportError):
                return False
    for library in sorted(Path(spec.origin).parent.rglob("*.so")) if spec and spec.origin else []:
        try:
            ctypes.CDLL(str(library))
        except OSError as error:
            if re.search(OF_TORCH, str(error)):
                return False
    return True


importlib.import_module("torch")
for package in sys.argv[1:]:
    if not _loads(package.replace("-", "_")):
        print("Does not load: " + package, flush=True)
# A library that was loaded without its package can crash in its destructors.
os._exit(0)
