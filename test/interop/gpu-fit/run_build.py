"""Runs container/builds/kernel_build outside a container. Usage: run_build.py STEPS UV

With ONLY_METADATA set, each installation is a dry run that leaves only the packages' names and versions.
"""

import importlib
import os
import runpy
import sys

steps, uv = sys.argv[1:]
sys.path.insert(0, steps)
vars(importlib.import_module("build_plan"))["UV"] = uv
tool_output = importlib.import_module("tool_output")
real_run = tool_output.run


def run_without_files(command, quiet=False, **variables):
    if command[1:3] != ["pip", "install"] or "--dry-run" in command:
        return real_run(command, quiet, **variables)
    output = real_run([*command, "--dry-run"], True, **variables)
    installers = importlib.import_module("installers")
    for name, pin in installers.pins_in(output).items():
        version = pin.partition("==")[2]
        info = installers.site_of(installers.prefix) / ("%s-%s.dist-info" % (name.replace("-", "_"), version))
        installers.write(info / "METADATA", "Metadata-Version: 2.1\nName: %s\nVersion: %s\n" % (name, version))
    return output


if os.environ.get("ONLY_METADATA"):
    vars(tool_output)["run"] = run_without_files
runpy.run_path(os.path.join(steps, "__main__.py"))
