"""Supplies the modules that a setup.py imports without declaring them, as those of flash-attn and torch-scatter do.

Their instructions say to install PyTorch first and to turn off build isolation. Here the build stays isolated, and sees
the kernel's packages after its own.
"""

import contextlib
import os
import re
import shutil

import indexes
from build_plan import definition, prefix, project, work, write
from compiled_packages import is_compiled
from installers import Installer, Pip, constraint_options, install_aside, uv_pip
from requirements import pin_in
from site_packages import Package, normalize, packages_in, site_of
from tool_output import Failure, say
from torch_cuda import architectures_of

# An extension must be compiled against the version that it will run with, so these go into the kernel.
LINKED = ["torch", "numpy"]
# Only known packages are fetched, because anyone can publish one under the name of a missing module.
TOOLS = {name: name for name in ["Cython", "ninja", "packaging", "pip", "psutil", "pybind11", "setuptools", "wheel"]}
TOOLS["pkg_resources"] = "setuptools<81"
FAILED_PACKAGE = r"Failed to (?:download and )?build `([\w.-]+)(?:==| @)"


class BuildImports:
    def __init__(self, below: "list[str]") -> None:
        self.below = below
        self.seen, self.deferred = set(), set()

    def supply(self, failure: Failure, installer: Installer) -> bool:
        """Returns whether the failure is a missing module that the next attempt may find."""
        found = failure.find(r"No module named '?(\w+)") or failure.find(
            r"(?i)(?:unable to import|install) (?:py)?(torch)\b"
        )
        if not found or found.group(1) in self.seen or project["tool"] == "poetry":
            return False
        module = found.group(1)
        say("A package needs %s to build. Trying again with the installed packages." % module)
        self.seen.add(module)
        self.deferred.update(re.findall(FAILED_PACKAGE, failure.output))
        if module in TOOLS:
            install_aside("tools", [TOOLS[module]])
        if module == "torch" and not shutil.which("ninja"):
            # Without ninja, PyTorch compiles one file at a time. An offline mirror may lack it.
            with contextlib.suppress(Failure):
                os.environ["PATH"] += ":%s/bin" % install_aside("tools", ["ninja"])
        if module in LINKED and project["tool"] == "pip":
            installer.args.append(module)
        if isinstance(installer, Pip):
            installer.args.append("--no-build-isolation")
        paths = [str(site_of(prefix))] + self.below + [str(work / "tools")]
        write(work / "imports/sitecustomize.py", "import sys\nsys.path += %r\n" % paths)
        os.environ["PYTHONPATH"] = "%s:%s" % (work / "imports", os.environ.get("PYTHONPATH", work / "imports"))
        return True

    def install_first(self, installer: Installer, wanted: "dict[str, str]") -> None:
        """Installs the packages that others need to build. `wanted` has their pins, once they are known."""
        if not self.seen - set(TOOLS):
            return
        while self.deferred and (self._missing(wanted) or self.seen - set(TOOLS) - set(LINKED)):
            try:
                installer.install(without=sorted(self.deferred))
                break
            except Failure as failure:
                more = set(re.findall(FAILED_PACKAGE, failure.output)) - self.deferred
                if not more:
                    break
                self.deferred |= more
        # A package in a directory has no known name before it is built, so it cannot be left out.
        missing = [wanted.get(name) or requirement_of(name) for name in self._missing(wanted)]
        if missing:
            uv_pip(first_arguments(missing) + constraint_options("fit", installer.limits))
        if "torch" in self.seen:
            target_gpus()

    def warnings(self, own: "dict[str, Package]") -> "list[str]":
        """Without nvcc, PyTorch's extensions leave out their CUDA code and report success."""
        names = [name for name in sorted(map(normalize, self.deferred)) if name in own and is_compiled(own[name])]
        sites = [site_of(prefix)] + ([] if "torch" in own else self.below)
        has_cuda = any(os.path.exists("%s/torch/lib/libc10_cuda.so" % site) for site in sites)
        if "torch" not in self.seen or not names or not has_cuda or shutil.which("nvcc"):
            return []
        return [
            "Compiled %s without CUDA, because the image has no nvcc. " % ", ".join(names)
            + "If that causes an error, use --image with a CUDA devel image that matches PyTorch."
        ]

    def _missing(self, wanted):
        available = set(packages_in(site_of(prefix))) | (set(packages_in(*self.below)) - set(wanted))
        return [name for name in LINKED if name in self.seen and name not in available]


def first_arguments(requirements: "list[str]") -> "list[str]":
    return ["-r", write(work / "first.txt", "\n".join(project["indexes"] + requirements))] + indexes.pip_options()


def requirement_of(name: str) -> str:
    """Returns the project's own pin, if it is easy to see. Any other version is replaced once the right one is known."""
    return pin_in(definition(), name) or name


def target_gpus() -> None:
    """A build has no GPU, so PyTorch's extensions would leave out CUDA, or not know which GPUs to compile for."""
    if not shutil.which("nvcc"):
        return
    flags = " ".join(architectures_of(prefix / "bin/python3"))
    versions = ["%s.%s" % version for version in re.findall(r"sm_(\d+)(\d)\b", flags) if int(version[0]) >= 6]
    if versions:
        os.environ.setdefault("FORCE_CUDA", "1")
        os.environ.setdefault("TORCH_CUDA_ARCH_LIST", ";".join(versions))
