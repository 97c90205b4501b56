"""Writes a finished build's lock, programs and notes, and the record that later builds read."""

import json
import os
import shutil
import sys
from pathlib import Path
from typing import Any

import compiled_packages
import dates
import python_choice
import torch_cuda
from build_plan import (
    as_of,
    conda_definition,
    directory,
    is_conda,
    is_locked,
    prefix,
    project,
    read,
    records,
    work,
    write,
)
from installers import Pip
from python_scripts import adopt_scripts
from site_packages import site_of, without_password
from tool_output import say

site = site_of(prefix)
interpreter = [os.path.realpath(sys.executable), sys.version]
is_image_python = os.path.realpath(os.environ.get("KERNEL_IMAGE_PYTHON", "")) == interpreter[0]


def _write_lock(build, own):
    pins = [package.pin() for _, package in sorted(own.items()) if package.origin.get("url") != directory.as_uri()]
    lines = project["indexes"] + pins if own else os.environ.get("KERNEL_PIP", "").splitlines()
    with (prefix / "kernel.lock.yml").open("a") as lock:
        if lines:
            lock.write("  - pip:\n" if is_conda else "pip:\n")
        lock.writelines("    - %s\n" % json.dumps(without_password(line)) for line in lines)
        if not is_conda and (as_of or not is_image_python):
            lock.write('python: "3.%d%s"\n' % (sys.version_info[1], "t" * ("t" in sys.abiflags)))
        if as_of and (not is_locked or dates.covers(python_choice.index_pins(build.wanted))):
            lock.write('asOf: "%s"\n' % as_of)
        for name, package in sorted(build.provided.items()):
            if name not in own and not is_conda:
                lock.write("# Already installed: %s==%s\n" % (name, package.version))


def _write_programs(build):
    """Makes `uv run`, `poetry run` and pip use the kernel, also if the image has these tools. Returns the new files."""
    pyproject = read(directory / "pyproject.toml") if (directory / "pyproject.toml").exists() else ""
    options = " ".join(project.get("uvOptions", project["args"]))
    script = "/code/" + project["script"] if project.get("script") else ""
    write(records / "uv-options", "%s\n%s\n%d\n" % (options, script, bool(pyproject)))
    programs = {"uv": "uv"}
    if "poetry" in pyproject:
        programs["poetry"] = "project-poetry"
    if not build.below and not (site / "pip").exists():
        programs.update(pip="project-pip", pip3="project-pip")
    tools = Path(__file__).parents[1]
    files = [
        write(prefix / "bin" / name, '#!/bin/sh\nexec %s "$@"\n' % (tools / tool)) for name, tool in programs.items()
    ]
    for file in files:
        os.chmod(file, 0o755)
    return files


def _write_notes(build, own):
    """Each task prints these lines when it starts (submarine-bootstrap.sh)."""
    notes = []
    if python_choice.reason:
        notes.append("Using Python 3.%d, %s. To override, use --python." % (sys.version_info[1], python_choice.reason))
    if set(build.lost) - set(own) - {"pip", "setuptools", "wheel"}:
        cause = "--as-of" if as_of else "Python 3.%d" % sys.version_info[1]
        notes.append("With %s, the Python packages of the image or environment are not used." % cause)
    notes += build.fit.notes(own)
    warnings = build.warnings + build.torch.warnings(build.wanted, own) + (dates.exceptions(own) if as_of else [])
    warnings += build.imports.warnings(own)
    notes += ["Warning: " + warning for warning in dict.fromkeys(warnings)]
    write(records / "warnings", "".join(note + "\n" for note in notes))


def finish(build: Any) -> None:
    """`build` is the Build of __main__.py, after it has run."""
    own = build.own()
    _write_lock(build, own)
    cuda = torch_cuda.describe(own.get("torch") or build.provided.get("torch"), build.earlier.get("cuda"))
    if is_image_python and not (own or is_conda or is_locked or as_of or build.warnings or "uvOptions" in project):
        say("All requirements are already satisfied. Nothing was installed.")
        for path in set(prefix.iterdir()) - {work, prefix / "kernel.lock.yml"}:
            shutil.rmtree(str(path)) if path.is_dir() and not path.is_symlink() else path.unlink()
        torch_cuda.save(cuda)
        return
    torch_cuda.save(cuda)
    scripts = _write_programs(build) if prefix.name == "project" else []
    scripts += adopt_scripts(prefix / "bin", prefix / "bin/python3") if build.below and not is_conda else []
    _write_notes(build, own)
    if (isinstance(build.installer, Pip) and own) or any(site.glob("*.egg-link")):
        return
    if python_choice.reason:
        shutil.copy(str(python_choice.choice_file), str(records))
    if not build.compiled:
        compiled_packages.save(own.values())
    record = {"key": project.get("dependencies"), "interpreter": interpreter, "conda": conda_definition}
    record.update({"packages": {name: package.version for name, package in own.items()}, "wanted": build.wanted})
    record.update({"replaced": [str(build.provided[name].info) for name in own if name in build.provided]})
    record.update({"with": project["with"], "scripts": scripts, "sources": project.get("sources")})
    record.update({"asOf": as_of, "torch": build.torch.record(), "fit": build.fit.record(), "cuda": cuda})
    write(records / "build.json", json.dumps(record))
