"""The build's directories and its instructions, which agent/kinds/environment/build-spec.ts passes in variables."""

import json
import os
from pathlib import Path
from typing import Any

UV = "/run/submarine/uv"
# After this exit code, build-kernel.sh repeats the build in an empty directory.
START_AGAIN = 75
prefix = Path(os.environ["KERNEL_PREFIX"])
work = prefix / ".build"
# Holds the facts that tasks and later builds need about the kernel.
records = prefix / ".submarine"
is_conda = (prefix / "conda-meta").exists()
pack = os.environ.get("KERNEL_PACK")
# A time in RFC 3339 and UTC, or empty.
as_of = os.environ.get("KERNEL_AS_OF", "")
# Set if the build repeats an earlier job. The pins are the pip packages of that job's lock.
is_repeat = "KERNEL_LOCK" in os.environ
locked_pins: "list[str]" = json.loads(os.environ.get("KERNEL_LOCK", "[]"))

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
is_locked = project["tool"] != "pip"
directory = Path("/code", project["directory"])
main_file = Path("/code", project["files"][0]) if project["files"] else work / "none"
conda_definition = [os.environ.get("KERNEL_" + name) for name in ("CHANNELS", "CONDA", "PYTHON")]
# Names a GPU for which CONDA_OVERRIDE_CUDA is lower than the drivers allow, if there is one.
old_gpu = os.environ.get("KERNEL_CONDA_GPU")
conda_definition += [os.environ.get("CONDA_OVERRIDE_CUDA")] if old_gpu else []


def earlier_build() -> "dict[str, Any]":
    """Returns the record of the build whose files this one started with, or an empty dictionary."""
    file = records / "build.json"
    return json.loads(file.read_text()) if file.exists() else {}


def definition() -> str:
    """Returns the text of all that lists the requirements, except for nested files."""
    files = [read(Path("/code", file)) for file in project["files"]]
    return "\n".join(project["with"] + [os.environ.get("KERNEL_PIP", "")] + files)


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
