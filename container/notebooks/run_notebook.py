"""Usage: runipy NOTEBOOK [OUTPUT] [--NAME VALUE | --NAME=VALUE]...

Runs a notebook with papermill. The executed notebook is saved in /output, also if a cell fails.
"""

import json
import logging
import os
import sys
from pathlib import Path

import nbformat
import papermill
from jupyter_client import AsyncKernelManager
from jupyter_client.kernelspec import KernelSpecManager

from kernelspecs import install_kernelspecs


def value_of(text):
    try:
        return json.loads(text.lower() if text in ("True", "False") else text)
    except ValueError:
        return text


def parse(words):
    files, parameters = [], {}
    while words:
        word = words.pop(0)
        if not word.startswith("--"):
            files.append(Path(word).absolute())
            continue
        name, has_value, text = word[2:].partition("=")
        if not has_value:
            text = words.pop(0) if words and not words[0].startswith("--") else "true"
        parameters.update(json.loads(text) if name == "parameters-json" else {name.replace("-", "_"): value_of(text)})
    return files, parameters


def choose_kernel(wanted):
    """A notebook from another machine often names a kernel that exists only there."""
    specs = {name: found["spec"]["language"] for name, found in KernelSpecManager().get_all_specs().items()}
    language = wanted.get("language", "python")
    for name in (wanted.get("name"), "python3", *specs):
        if name in specs and (name == wanted.get("name") or specs[name].lower() == language.lower()):
            return name, specs[name]
    sys.exit(f"Error: The environment has no Jupyter kernel for {language}. For R, add the conda package r-irkernel.")


def main():
    files, parameters = parse(sys.argv[1:])
    if len(files) not in (1, 2):
        sys.exit(__doc__)
    source, output = (*files, Path(os.environ["SUBMARINE_OUTPUT"], files[0].name))[:2]
    try:
        notebook = nbformat.read(source, as_version=4)
    except Exception as error:
        sys.exit(f"Error: Cannot read the notebook {source}: {error}")
    temporary = install_kernelspecs()

    class Kernel(AsyncKernelManager):
        def __init__(self, **options):
            # On the host's network, other users could read the kernel's output from its TCP ports.
            super().__init__(transport="ipc", ip=str(temporary / "kernel"), **options)

    name, language = choose_kernel(notebook.metadata.get("kernelspec", {}))
    logging.basicConfig(level=logging.WARNING, format="%(message)s")
    if parameters and not any("parameters" in cell.metadata.get("tags", []) for cell in notebook.cells):
        logging.warning(
            'No cell has the tag "parameters", so the values are set before the first cell, which may override them.'
        )
    options = dict(
        progress_bar=False,
        stdout_file=sys.stdout,
        stderr_file=sys.stderr,
        cwd=source.parent,
        kernel_manager_class=Kernel,
    )
    try:
        papermill.execute_notebook(source, output, parameters, kernel_name=name, language=language, **options)
    except papermill.PapermillExecutionError as error:
        sys.exit(str(error))


main()
