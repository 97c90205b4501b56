"""Installs the pip packages of a kernel, and adds them to its lock. It runs on Python 3.6 and newer.

Usage: pip_layer.py PREFIX WORK_DIRECTORY PIP_LOCATION

A conda prefix gets the packages itself. Any other becomes a virtual environment that also sees the packages of the
Python that runs this script, so that an image's PyTorch is not installed a second time.
"""

import json
import os
import re
import shutil
import subprocess
import sys
import venv
from pathlib import Path

prefix, work, lent_pip = Path(sys.argv[1]), Path(sys.argv[2]), sys.argv[3]
python = str(prefix / "bin/python3")
is_conda = (prefix / "conda-meta").exists()
below = [path for path in sys.path if path.endswith(("site-packages", "dist-packages"))]
# The location is removed from the path again, or pip would consider its packages installed.
borrow = "import runpy, sys; sys.path.insert(0, sys.argv.pop(1)); import pip; del sys.path[0]; runpy.run_module('pip', run_name='__main__')"
pip = [python, "-c", borrow, lent_pip] if lent_pip else [python, "-m", "pip"]


def create_layer():
    venv.create(str(prefix), system_site_packages=True, symlinks=True)
    # The Python below may be a virtual environment itself. Packages from `pip install --user` come before its own.
    lines = ["import site; site.addusersitepackages(None) if site.check_enableusersite() else None"]
    lines += ["import site; site.addsitedir(%r)" % path for path in below]
    (next(prefix.glob("lib/python*/site-packages")) / "image.pth").write_text("\n".join(lines) + "\n")


def adopt_scripts():
    """Programs such as torchrun name the image's Python in their first line, and would not see the new packages."""
    own = os.path.realpath(sys.executable)
    for directory in filter(os.path.isdir, os.get_exec_path()):
        for script in Path(directory).glob("*"):
            copy = prefix / "bin" / script.name
            if os.path.lexists(str(copy)) or not script.is_file() or not os.access(str(script), os.R_OK):
                continue
            with script.open("rb") as file:
                first = re.match(rb"#! ?(/[!-~]*python[\d.]*)\s*$", file.readline(300))
                if first and os.path.realpath(first.group(1).decode()) == own:
                    copy.write_bytes(b"#!" + python.encode() + b"\n" + file.read())
                    copy.chmod(0o755)


def installed():
    """Returns the pins of the packages that pip installed here, and of those that the image has."""
    frozen = subprocess.check_output(pip + ["freeze"]).decode().splitlines()
    urls = {line.split(" @ ")[0]: line for line in frozen if " @ " in line and " @ file:" not in line}
    own, others = [], []
    for package in json.loads(subprocess.check_output(pip + ["list", "-v", "--format=json"]).decode()):
        pin = urls.get(package["name"], "{name}=={version}".format(**package))
        if not package["location"].startswith(str(prefix) + "/"):
            others.append(pin)
        elif package["installer"] == "pip":
            own.append(pin)
    return own, others


def main():
    if not is_conda:
        create_layer()
    requirements = os.environ["KERNEL_PIP"]
    (work / "requirements.txt").write_text(requirements)
    (work / "constraints.txt").write_text(os.environ.get("KERNEL_CONSTRAINTS", ""))
    install = ["install", "--no-warn-script-location", "-r", "requirements.txt", "-c", "constraints.txt"]
    if lent_pip and os.environ.get("KERNEL_PACK"):
        # A kernel on top of this one needs pip to check its requirements, and cannot download it.
        install.append("pip")
    if subprocess.call(pip + install, cwd=str(work)):
        sys.exit(1)
    own, others = installed()
    options = [line for line in requirements.splitlines() if line.startswith("--") and "hashes" not in line]
    with (prefix / "kernel.lock.yml").open("a") as lock:
        lock.write("  - pip:" if is_conda else "pip:")
        pins = options + own if own else requirements.splitlines()
        lock.write("".join("\n    - " + json.dumps(line) for line in pins) + "\n")
        lock.writelines("# Already installed: %s\n" % pin for pin in others)
    if is_conda:
        return
    if own:
        return adopt_scripts()
    print("All requirements are already satisfied. Nothing was installed.")
    for path in prefix.iterdir():
        if path.is_dir() and not path.is_symlink():
            shutil.rmtree(str(path))
        elif path.name != "kernel.lock.yml":
            path.unlink()


main()
