"""Prefers the newest PyTorch that runs on the job's GPUs. agent/kinds/environment/gpu-limits.ts chooses the limits.

The requirements are first resolved without the limits. Pins, other indexes and the image's PyTorch are thus left alone.
cli/mirror/python-packages.ts repeats the rule for `submarine mirror add`.
"""

import os
import re
from types import SimpleNamespace
from typing import Any, Callable

from build_plan import definition, old_gpu, prefix, project
from installers import Pip, Poetry, constraint_options, pins_in, uv_pip
from python_choice import PythonChoice, current, has_wheel
from requirements import allows, name_of, pin_in
from site_packages import Package, normalize
from tool_output import NETWORK_ERROR, Failure, say

# These are constraints. The first is that of torch, such as `torch<2.11`.
LIMITS = os.environ.get("KERNEL_TORCH_LIMITS", "").split()
GPU = os.environ.get("KERNEL_TORCH_GPU", "")


def _too_new(wanted):
    """Returns the version of a torch that exceeds the limit. One with a +, such as 2.11.0+cu126, is not PyPI's."""
    found = re.fullmatch(r"torch==([\w.]+)", wanted.get("torch", ""))
    is_limited = LIMITS and "torch" not in project["pinnedToIndex"]
    return found.group(1) if found and is_limited and not allows(LIMITS[0][len("torch") :], found.group(1)) else None


class GpuFit:
    def __init__(self, earlier: "dict[str, Any]", python: PythonChoice) -> None:
        record = earlier.get("fit", {})
        has_same_limits = record.get("limits", []) == LIMITS
        # Whether the versions of the earlier build still hold.
        self.is_unchanged = has_same_limits or "torch" not in earlier.get("packages", {})
        # `applied` has the limits if they changed the result. `note` says so, or says why they could not.
        self.applied, self.note = (record["applied"], record["note"]) if record and has_same_limits else ([], "")
        self.python = python

    def record(self) -> "dict[str, Any]":
        return {"limits": LIMITS, "applied": self.applied, "note": self.note}

    def restore(self, installer: Any) -> None:
        installer.limits = self.applied

    def resolve(self, installer: Any, resolve: "Callable[[], dict[str, str]]") -> "dict[str, str]":
        """Sets the installer's limits, and returns the result of `resolve` with them. Raises Failure."""
        installer.limits = []
        newest = resolve()
        version = _too_new(newest)
        self.applied, self.note = [], self.note if "torch" not in newest else ""
        if not version or pin_in(definition(), "torch") == newest["torch"]:
            return newest
        if isinstance(installer, Poetry) or not has_wheel(LIMITS[0]):
            self.python.check_limits(LIMITS)
            absent = "the package index or mirror has none for Python 3.%d" % current
            cause = "Poetry takes no preferences" if isinstance(installer, Poetry) else absent
            text = "Warning: torch %s does not run on %s. %s does, but %s. To use that GPU, require %s."
            self.note = text % (version, GPU, LIMITS[0], cause, LIMITS[0])
            return newest
        installer.limits = LIMITS
        try:
            wanted = resolve()
        except Failure as failure:
            if failure.find(NETWORK_ERROR):
                raise
            wanted = {}
        if "torch" not in wanted:
            say("Keeping torch %s, because the requirements do not allow %s" % (version, LIMITS[0]))
            installer.limits = []
            return resolve()
        self.applied, self.note = LIMITS, _explain(wanted, newest)
        return wanted

    def limits_for(self, args: "list[str]") -> "list[str]":
        """Returns the limits that suit `uv pip install ARGS` in the kernel, as it is now. Raises Failure."""
        trial = SimpleNamespace(limits=[])
        dry_run = lambda: uv_pip(args + constraint_options("fit", trial.limits) + ["--dry-run"], prefix, True)
        if LIMITS:
            self.resolve(trial, lambda: pins_in(dry_run()))
        return trial.limits

    def install_with_pip(self, pip: Pip, provided: "dict[str, Package]") -> bool:
        """Installs within the limits if it can, and returns whether it did. Pip has no dry run that is cheap."""
        if not LIMITS or "torch" in provided or project["indexes"]:
            return False
        try:
            Pip(pip.args and pip.args + constraint_options("fit", LIMITS)).install()
        except Failure as failure:
            if failure.find("ResolutionImpossible|No matching distribution"):
                return False
            raise
        is_pinned = re.search("<|[~=]=", pin_in(definition(), "torch") or "")
        self.note = "" if is_pinned else "Using %s, because later versions do not run on %s." % (LIMITS[0], GPU)
        return True

    def notes(self, own: "dict[str, Package]") -> "list[str]":
        """Returns the lines that each task prints."""
        notes = [self.note] if self.note and "torch" in own else []
        has = lambda pattern: any(prefix.glob("conda-meta/" + pattern))
        is_for_gpus = os.environ.get("CONDA_OVERRIDE_CUDA") and "cpu" not in os.environ.get("KERNEL_CONDA", "")
        if is_for_gpus and has("pytorch-[0-9]*cpu*") and "torch" not in own:
            notes.append("Warning: Conda chose a PyTorch without CUDA. To use GPUs, require pytorch=*=cuda*.")
        elif old_gpu and has("cuda-version-12*"):
            notes.append("Using conda packages for CUDA 12, because CUDA 13 does not run on %s." % old_gpu)
        return notes


def _explain(wanted, newest):
    """Also names the direct requirements that the limit holds back, such as vllm."""
    version = lambda pins, name: pins[name].partition("==")[2]
    named = set(map(normalize, re.findall(r"[\w.-]+", definition()))) - set(map(name_of, LIMITS)) - {"torchvision"}
    older = [name for name in sorted(named & set(wanted) & set(newest)) if wanted[name] != newest[name]]
    changes = ", ".join("%s %s" % (name, version(wanted, name)) for name in older[:5])
    text = "Using torch %s, because %s does not run on %s." % (version(wanted, "torch"), version(newest, "torch"), GPU)
    return text + (" That also selects %s." % changes if older else "") + " To override, pin a version of torch."
