"""Records which GPUs can run the PyTorch that tasks will import. agent/node/outputs/kernel.ts reads the record."""

import glob
import json
import re
import sys
from pathlib import Path
from typing import Any

from build_plan import prefix, read, records, write
from site_packages import Package
from tool_output import Failure, run, say

FILE_NAME = "cuda.json"
# Unlike torch.cuda.get_arch_list, this function needs no GPU.
PRINT_ARCHITECTURES = "import torch; print('Architectures:', torch.version.cuda and torch._C._cuda_getArchFlags())"


def architectures_of(python: Path) -> "list[str]":
    """Returns names such as sm_86 and compute_90, or none if PyTorch has no CUDA. Takes seconds. Raises Failure."""
    output = run([python, "-IBc", PRINT_ARCHITECTURES], True).partition("Architectures:")[2]
    return re.findall(r"\b(?:sm|compute)_\d+[af]?\b", output)


def describe(torch: "Package | None", earlier: "dict[str, Any] | None") -> "dict[str, Any] | None":
    """Returns the CudaCode of contract/cluster/cuda.ts, or None if no need is known. `earlier` is an earlier result."""
    if not torch:
        return None
    version_file = torch.info.parent / "torch/version.py"
    if not version_file.is_file():
        return None
    cuda = re.search(r"(?m)^cuda\b.*= *['\"](\d+\.\d+)", read(version_file))
    kernel = next((one for one in torch.info.parents if one.parent == prefix.parent), None)
    # NVIDIA's own images bring the libraries that let their PyTorch run on older drivers.
    if not cuda or (not kernel and glob.glob("/usr/local/cuda/compat/**/libcuda.so*", recursive=True)):
        return None
    code = {"program": "torch " + torch.version, "cuda": cuda.group(1)}
    lower_file = (kernel or prefix) / records.name / FILE_NAME
    for known in earlier, json.loads(read(lower_file)) if lower_file.is_file() else None:
        if known and known["architectures"] and all(known[key] == code[key] for key in code):
            return known
    python = prefix / "bin/python3"
    try:
        return {**code, "architectures": architectures_of(python if python.exists() else Path(sys.executable))}
    except Failure as failure:
        say("Cannot tell which GPUs this PyTorch supports. " + failure.summary())
        return {**code, "architectures": []}


def save(code: "dict[str, Any] | None") -> None:
    if code:
        write(records / FILE_NAME, json.dumps(code))
