"""The build's directories and its instructions, which agent/kinds/environment/build-spec.ts passes in variables."""

import json
import os
from pathlib import Path
from typing import Any

UV = "/run/submarine/uv"
prefix = Path(os.environ["KERNEL_PREFIX"])
work = prefix / ".build"
# Holds the facts that tasks and later builds need about the kernel.
records = prefix / ".submarine"
is_conda = (prefix / "conda-meta").exists()
pack = os.environ.get("KERNEL_PACK")

# The fields of `Project` in contract/kernels/project.ts, and those that build-spec.ts adds.
project: "dict[str, Any]" = {
    "tool": "pip",
    "directory": "",
    "files": [],
    "args": [],
    "with": [],
    "indexes": [],
    "pinnedToIndex": [],
}
project.update(json.loads(os.environ.get("KERNEL_PROJECT", "{}")))
directory = Path("/code", project["directory"])
main_file = Path("/code", project["files"][0]) if project["files"] else work / "none"
conda_definition = [os.environ.get("KERNEL_" + name) for name in ("CHANNELS", "CONDA", "PYTHON")]


def earlier_build() -> "dict[str, Any]":
    """Returns the record of the build whose files this one started with, or an empty dictionary."""
    file = records / "build.json"
    return json.loads(file.read_text()) if file.exists() else {}


def read(file: Path) -> str:
    """Returns a file's text. PowerShell writes UTF-16."""
    content = file.read_bytes()
    return content.decode("utf-16" if content[:1] == b"\xff" else "utf-8-sig", "replace")


def write(file: Path, text: str) -> str:
    """Replaces a file, because one of an earlier build cannot be changed. Returns its path."""
    file.parent.mkdir(parents=True, exist_ok=True)
    if os.path.lexists(str(file)):
        file.unlink()
    file.write_bytes(text.encode())
    return str(file)
