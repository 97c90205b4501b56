"""Keeps PyTorch and TensorFlow within a share of a GPU. It must run on Python 3.6.

Neither has a variable for this in all versions, and scripts often replace PYTORCH_CUDA_ALLOC_CONF.
agent/node/environment/gpu-share.ts sets SUBMARINE_GPU_FRACTION.
"""

import contextlib
import os
from collections.abc import Callable
from typing import Any


def connect(module: Any, patch: "Callable[..., None]") -> None:
    """Is called for torch.cuda, and for TensorFlow's context. Neither opens the GPU here, which would break a fork."""
    fraction = float(os.environ["SUBMARINE_GPU_FRACTION"])

    def limit_torch():
        # Some allocators have no limit, and an error here would end the program.
        with contextlib.suppress(Exception):
            module.set_per_process_memory_fraction(fraction, 0)

    def limit_tensorflow(gpu_options, *_):
        # TensorFlow refuses a fraction beside the script's own `memory_limit`.
        if not gpu_options.experimental.virtual_devices:
            gpu_options.per_process_gpu_memory_fraction = fraction

    if module.__name__ == "torch.cuda":
        module._lazy_call(limit_torch)
    else:
        patch(module.Context, "_compute_gpu_options", after=limit_tensorflow)
