"""Makes `pip install` in a task or session prefer a PyTorch that runs on the GPUs. It must run on Python 3.6.

PIP_CONSTRAINT would break pins. The command therefore runs with the constraints first, and without them after a conflict.
agent/node/launch/torch-limits.ts sets SUBMARINE_TORCH_LIMITS.
"""

import importlib
import importlib.util
import os
import re
import subprocess
import sys
import tempfile
from collections.abc import Callable
from pathlib import Path
from types import ModuleType

#: The user has chosen a version, or an index that can have another build of it.
_OWN_CHOICE = r"(?i)(^|\s)torch(\[\S*\])? *[=~@]|download\.pytorch\.org"
_CONFLICT = rb"ResolutionImpossible|No matching distribution found for torch"


def _is_pip_install():
    """Other programs also import pip, and have arguments of their own."""
    return bool(re.search(r"(^|/)pip([\d.]*|/__main__\.py)$", sys.argv[0])) and "install" in sys.argv[1:]


def _request():
    """Returns the command's arguments, its requirements files and its indexes as one text."""
    files = [Path(word) for word in sys.argv[1:] if word.endswith(".txt") and os.path.isfile(word)]
    indexes = [os.environ.get(name, "") for name in ("PIP_INDEX_URL", "PIP_EXTRA_INDEX_URL")]
    return "\n".join(sys.argv[1:] + [file.read_text(errors="replace") for file in files] + indexes)


def _has_torch():
    importlib.invalidate_caches()
    return importlib.util.find_spec("torch") is not None


def connect(module: ModuleType, patch: "Callable[..., None]") -> None:
    """Is called when pip starts. Exits with the result of the command, unless pip must run it as it was given."""
    if not _is_pip_install() or _has_torch() or re.search(_OWN_CHOICE, _request()):
        return
    limits = os.environ.pop("SUBMARINE_TORCH_LIMITS", "").split()
    with tempfile.NamedTemporaryFile("w", suffix=".txt") as file:
        print("\n".join(limits), file=file, flush=True)
        at = sys.argv.index("install") + 1
        command = [sys.executable, "-m", "pip"] + sys.argv[1:at] + ["-c", file.name] + sys.argv[at:]
        result = subprocess.run(command, stderr=subprocess.PIPE)
    if result.returncode and re.search(_CONFLICT, result.stderr):
        print("submarine: Trying again without %s. A newer torch may not run on the GPUs." % limits[0], file=sys.stderr)
        return
    sys.stderr.buffer.write(result.stderr)
    if _has_torch():
        text = "submarine: Using %s, because later versions do not run on the GPUs. To override, pin a version."
        print(text % limits[0], file=sys.stderr)
    sys.exit(result.returncode)
