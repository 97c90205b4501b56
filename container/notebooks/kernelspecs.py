"""Makes the task's own Python and R the kernels that Jupyter offers."""

from __future__ import annotations

import json
import os
import shutil
import tempfile
from contextlib import suppress
from pathlib import Path


def task_prefixes() -> list[Path]:
    """Returns the installations that the task's programs come from. An earlier one hides the later ones."""
    return list(dict.fromkeys(Path(programs).parent for programs in os.get_exec_path()))


def install_kernelspecs() -> Path:
    """Sets JUPYTER_PATH and returns a temporary directory. If the task has no Python, JupyterLab's own is the kernel."""
    directory = Path(tempfile.mkdtemp(prefix="jupyter-"))
    kernels = directory / "kernels"
    for prefix in reversed(task_prefixes()):
        for spec in prefix.glob("share/jupyter/kernels/*/kernel.json"):
            # A damaged kernel must not keep the session from starting.
            with suppress(OSError):
                shutil.copytree(spec.parent, kernels / spec.parent.name, dirs_exist_ok=True)
    if python := shutil.which("python3"):
        argv = [python, "-m", "ipykernel_launcher", "-f", "{connection_file}"]
        spec = {
            "argv": argv,
            "display_name": "Python 3 (ipykernel)",
            "language": "python",
            "metadata": {"debugger": True},
        }
        (kernels / "python3").mkdir(parents=True, exist_ok=True)
        (kernels / "python3/kernel.json").write_text(json.dumps(spec))
    os.environ.update(JUPYTER_PATH=str(directory), JUPYTER_RUNTIME_DIR=str(directory / "runtime"))
    return directory
