"""Reads and changes installed packages (https://packaging.python.org/specifications/recording-installed-packages/)."""

import contextlib
import csv
import json
import os
import re
import shutil
import subprocess
import sys
import venv
from pathlib import Path
from typing import Generator, Iterable

from build_plan import prefix, read, work, write
from requirements import normal_version
from tool_output import run


def normalize(name: str) -> str:
    return re.sub(r"[-_.]+", "-", name).lower()


class Package:
    def __init__(self, info: Path) -> None:
        self.info = info
        self.metadata = read(info) if info.is_file() else self.text("METADATA") or self.text("PKG-INFO")
        fields = dict(reversed(re.findall(r"^(Name|Version): *(\S+)", self.metadata, re.M)))
        self.name, self.version = normalize(fields.get("Name", "")), fields.get("Version", "0")
        self.origin = json.loads(self.text("direct_url.json") or "{}")

    def text(self, name: str) -> str:
        file = self.info / name
        return read(file) if os.access(str(file), os.R_OK) else ""

    def files(self) -> "set[str]":
        rows, parent = csv.reader(self.text("RECORD").splitlines()), str(self.info.parent)
        # Poetry records absolute paths for an editable project.
        return {os.path.normpath(os.path.join(parent, row[0])) for row in rows if row}

    def pin(self) -> str:
        """Returns the line of a requirements file that installs exactly this package."""
        url, git = self.origin.get("url"), self.origin.get("vcs_info")
        if not url:
            return "%s==%s" % (self.name, self.version)
        if git:
            url = "%s+%s@%s" % (git["vcs"], url, git["commit_id"])
        if self.origin.get("subdirectory"):
            url += "#subdirectory=" + self.origin["subdirectory"]
        return "-e " + url if self.origin.get("dir_info", {}).get("editable") else "%s @ %s" % (self.name, url)

    def public_pin(self) -> str:
        """Returns the pin as a lock has it."""
        return without_password(self.pin())


def without_password(line: str) -> str:
    return re.sub(r"(https?://)[^/\s]*@", r"\1", line)


def packages_in(*directories: "str | Path") -> "dict[str, Package]":
    """Returns packages by name. As for imports, the first directory wins."""
    found = [Package(info) for directory in reversed(directories) for info in sorted(Path(directory).glob("*.*-info"))]
    return {package.name: package for package in found if package.name}


def image_packages() -> "dict[str, Package]":
    """Returns the packages that a task would have without this kernel, on the Python of the image or environment."""
    python = os.environ.get("KERNEL_IMAGE_PYTHON")
    paths = run([python, "-c", "import sys; print(*sys.path, sep='\\n')"], True).splitlines() if python else []
    return packages_in(*(path for path in paths if path.endswith("-packages")))


def site_of(environment: Path) -> Path:
    threading = "t" if "t" in sys.abiflags else ""
    return environment / ("lib/python%d.%d%s/site-packages" % (sys.version_info[:2] + (threading,)))


def delete(files: Iterable[str]) -> None:
    """Deletes files of the kernel, their bytecode, and the empty directories, which Python could still import."""
    paths = [Path(file) for file in files if file.startswith(str(prefix) + "/")]
    for file in paths:
        bytecode = file.parent / "__pycache__" / ("%s.%s.pyc" % (file.stem, sys.implementation.cache_tag))
        for one in [file, bytecode] if file.suffix == ".py" else [file]:
            with contextlib.suppress(FileNotFoundError):
                one.unlink()
    for directory in sorted({file.parent for file in paths}, reverse=True):
        for one in directory / "__pycache__", directory:
            with contextlib.suppress(OSError):
                os.removedirs(str(one))


def with_overlapping(names: "set[str]", files: "dict[str, set[str]]") -> "set[str]":
    """Adds the packages that share a file with one of `names`, as OpenCV's variants do. `files` has a set for each name."""
    while True:
        gone = set().union(*(files[name] for name in names))
        more = {name for name in files if name not in names and not gone.isdisjoint(files[name])}
        if not more:
            return names
        names = names | more


def uninstall(names: "set[str]", installed: "dict[str, Package]") -> "set[str]":
    """Deletes these packages and those that this would damage. Returns the names of all of them."""
    files = {name: package.files() for name, package in installed.items()} if names else {}
    # NVIDIA's wheels all have the same empty file, which can stay.
    kept = {file for name in files if name not in names for file in files[name]}
    for name in names:
        files[name] -= {file for file in files[name] & kept if os.path.isfile(file) and not os.path.getsize(file)}
    names = with_overlapping(set(names), files)
    for name in names:
        delete(files[name])
        shutil.rmtree(str(installed[name].info), ignore_errors=True)
    return names


def compile_bytecode(packages: Iterable[Package]) -> None:
    """Like pip, this ignores files with syntax errors, because packages also ship templates and examples."""
    files = sorted(file for package in packages for file in package.files() if file.endswith(".py"))
    count = min(len(files), len(os.sched_getaffinity(0)), 4)
    lists = [write(work / ("modules-%d.txt" % at), "\n".join(files[at::count])) for at in range(count)]
    command = [sys.executable, "-I", "-W", "ignore", "-m", "compileall", "-qq", "-i"]
    for process in [subprocess.Popen(command + [one]) for one in lists]:
        process.wait()


def create_environment(environment: Path, below: "list[str]") -> None:
    """Creates a virtual environment that also sees the packages in the directories `below`."""
    site = site_of(environment)
    for file in [environment / "pyvenv.cfg", site / "~image.pth", *environment.glob("bin/[aA]ctivate*")]:
        with contextlib.suppress(FileNotFoundError):
            file.unlink()
    venv.create(str(environment), system_site_packages=bool(below), symlinks=True)
    # Packages from `pip install --user` come before those below. The file sorts last, so editable packages do too.
    lines = ["import site; site.addusersitepackages(None) if site.check_enableusersite() else None"]
    lines += ["import site; site.addsitedir(%r)" % path for path in below]
    if below:
        write(site / "~image.pth", "\n".join(lines) + "\n")


@contextlib.contextmanager
def advertised(environment: Path, packages: Iterable[Package]) -> Generator[None, None, None]:
    """Makes uv count packages of the image as installed. It reads only the environment's own directory."""
    site = site_of(environment)
    own = packages_in(site)
    infos = {
        site / ("%s-%s.dist-info" % (package.name.replace("-", "_"), normal_version(package.version))): package
        for package in packages
        if package.name not in own and normal_version(package.version)
    }
    for info, package in infos.items():
        write(info / "METADATA", package.metadata)
        write(info / "entry_points.txt", package.text("entry_points.txt"))
        names = ["METADATA", "entry_points.txt", "RECORD"]
        write(info / "RECORD", "".join("%s/%s,,\n" % (info.name, name) for name in names))
    try:
        yield
    finally:
        for info in infos:
            if not (info / "WHEEL").exists():
                shutil.rmtree(str(info), ignore_errors=True)
