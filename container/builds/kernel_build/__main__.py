"""Installs the pip packages of a kernel, and adds them to its lock. It runs on the kernel's Python, 3.6 or newer.

The project's tool first lists what it would install into an empty environment. The packages of an earlier build stay
only if they are on that list, so the result does not depend on that build. See docs/decisions/0046-projects.md.
"""

import json
import os
import re
import shutil
import sys
from pathlib import Path

import compiled_packages
import indexes
import missing
from build_imports import LINKED, BuildImports
from build_plan import conda_definition, directory, earlier_build, is_conda, prefix, project, read, records, work, write
from installers import Pip, UvPip, choose_installer, is_readable_by_pip, uv_pip
from python_scripts import adopt_scripts
from site_packages import advertised, create_environment, delete, normalize, packages_in, site_of, uninstall
from tool_output import NETWORK_ERROR, Failure, say

# build-kernel.sh then repeats the build in an empty directory.
START_AGAIN = 75
PIP_ONLY = (
    r"Unsupported editable|Ignoring unsupported option|Expected `--hash`|Unexpected '-'|Couldn't parse requirement"
)
NOT_A_PACKAGE = r"Multiple top-level|Unable to determine which files|No file/folder found|Expected a Python module"
OFFLINE = {"UV_OFFLINE": "1", "UV_NO_BUILD_ISOLATION": "1"}

site = site_of(prefix)
is_locked = project["tool"] != "pip"
interpreter = [os.path.realpath(sys.executable), sys.version]


class Build:
    def __init__(self, earlier):
        self.earlier = earlier
        self.pins = earlier.get("packages", {})
        self.below = [path for path in sys.path if path.endswith(("site-packages", "dist-packages"))]
        # A pack is a sign that no index is reachable. Otherwise a lock is installed exactly, and hides other packages.
        self.tries_offline = project.get("isOnPack") and not is_conda
        if (is_locked and not self.tries_offline) or sys.base_prefix == str(prefix / "python"):
            self.below = []
        hidden = set(map(normalize, project["pinnedToIndex"])) | (set(self.pins) if is_conda else set())
        self.provided = {name: package for name, package in packages_in(*self.below).items() if name not in hidden}
        self.installer = choose_installer()
        self.imports = BuildImports(self.below)
        self.wanted, self.warnings = {}, []
        # The names of the local packages that need no new build.
        self.compiled = set()
        # The newest torchvision, for one, would otherwise replace the image's PyTorch.
        self.prefers_torch = False
        if "torch" in self.provided and isinstance(self.installer, UvPip) and not is_locked:
            self.prefers_torch = True
            self.installer.constraints.append("torch==" + self.provided["torch"].version)

    def own(self):
        """Returns the kernel's packages, without those that conda installed."""
        is_provided = lambda one: one.name in self.provided and vars(self.provided[one.name]) == vars(one)
        return {name: package for name, package in packages_in(site).items() if not is_provided(package)}

    def run(self):
        create_environment(work / "empty", self.below)
        if not is_conda:
            create_environment(prefix, self.below)
        if self.tries_offline:
            os.environ.update(OFFLINE)
        first = None
        while True:
            try:
                return self.install()
            except Failure as failure:
                first = first or (failure if failure.find(NETWORK_ERROR) else None)
                if not self.work_around(failure):
                    raise first or failure

    def install(self):
        if not is_locked and not self.wanted:
            with advertised(prefix, self.provided.values() if self.imports.seen else []):
                self.imports.install_first(self.installer, {})
        self.wanted = self.resolve()
        self.remove_unwanted()
        reused = [package for name, package in self.provided.items() if name not in self.wanted]
        with advertised(prefix, [] if isinstance(self.installer, Pip) else reused):
            mirrored = is_locked and indexes.mirror and indexes.mirrored_requirements(self.wanted)
            if mirrored:
                lines = [line for line in mirrored if line.split("==")[0] not in self.imports.deferred]
                uv_pip(["--directory", "/", "--no-deps", "-r", write(work / "mirrored.txt", "\n".join(lines))])
            self.imports.install_first(self.installer, self.wanted)
            pins = [pin for name, pin in self.wanted.items() if name not in self.compiled]
            self.installer.install(sorted(self.compiled), pins)
        if self.compiled:
            compiled_packages.restore()
        elif project.get("editable"):
            self.install_project()
        if is_locked and project["with"]:
            uv_pip(project["with"])

    def resolve(self):
        # An edit of a C file must not update the dependencies.
        if not is_locked and self.earlier.get("wanted") and self.earlier["key"] == project.get("dependencies"):
            return self.earlier["wanted"]
        say("Resolving dependencies")
        with advertised(work / "empty", [] if isinstance(self.installer, Pip) else self.provided.values()):
            return self.installer.resolve(work / "empty")

    def remove_unwanted(self):
        installed, before = self.own(), self.earlier.get("wanted", {})
        keeps_added = is_locked and self.earlier.get("with") and set(self.earlier["with"]) <= set(project["with"])

        def is_wanted(name, package):
            if package.origin.get("url", "").startswith("file:"):
                return False
            if name not in self.wanted:
                return keeps_added and name not in before
            return self.wanted[name] == (before.get(name) if package.origin else package.pin())

        unwanted = {name for name, package in installed.items() if not is_wanted(name, package)}
        local = {name for name, package in installed.items() if compiled_packages.is_local(package)}
        if any(before.get(name) != self.wanted.get(name) for name in LINKED):
            unwanted |= {
                name for name in self.pins if name in installed and compiled_packages.is_compiled(installed[name])
            }
        elif self.wanted and compiled_packages.are_current(self.earlier, self.wanted):
            unwanted -= local
        kept = set(self.pins) & set(installed) - uninstall(unwanted, installed)
        self.compiled = local if local <= kept else set()
        site.mkdir(parents=True, exist_ok=True)
        if kept:
            say("Reusing %d of the %d packages of an earlier build" % (len(kept), len(self.pins)))

    def install_project(self):
        args = ["--no-deps", "--editable=."]
        try:
            Pip(args).install() if isinstance(self.installer, Pip) else uv_pip(args)
        except Failure as failure:
            if self.imports.supply(failure, self.installer):
                return self.install()
            if project["editable"] == "required" or missing.is_miss(failure):
                raise
            self.warnings.append("The project itself is not installed. " + failure.summary())

    def work_around(self, failure):
        """Changes the build as a user would after this failure. Returns whether another attempt can succeed."""
        installer = self.installer
        if self.earlier and failure.find("Permission denied|Operation not permitted"):
            sys.exit(START_AGAIN)
        if self.tries_offline:
            say("The environment lacks some packages. Trying the package index.")
            self.tries_offline = False
            for name in OFFLINE:
                del os.environ[name]
        elif self.prefers_torch and isinstance(installer, UvPip) and failure.find("No solution found|" + PIP_ONLY):
            self.prefers_torch = False
            installer.constraints.pop()
        elif failure.find(PIP_ONLY) and isinstance(installer, UvPip) and is_readable_by_pip():
            say("Using pip, because uv does not support a line. " + failure.summary())
            self.installer = Pip(installer.arguments())
        elif failure.find(NOT_A_PACKAGE) and self.leave_out_project():
            self.warnings.append("The project itself is not installed. " + failure.summary())
        elif self.provided and "UV_OFFLINE" not in os.environ and failure.find(NETWORK_ERROR):
            say("The package index is unreachable. Trying with the packages of the image or environment.")
            os.environ.update(OFFLINE)
        else:
            return self.imports.supply(failure, installer)
        return True

    def leave_out_project(self):
        """Many projects have a pyproject.toml only to list dependencies, and no directory that their backend can package."""
        args = self.installer.args
        if project["tool"] == "poetry" and "--no-root" not in args:
            args.append("--no-root")
            return True
        editable = [arg for arg in args if arg.startswith("--editable=.")]
        if not editable or (directory / "setup.py").exists():
            return False
        args.remove(editable[0])
        args += ["-r", "pyproject.toml"] + ["--extra=" + name for name in re.findall(r"[\[,]([^,\]]+)", editable[0])]
        return True


def write_lock(build, own):
    pins = [package.pin() for _, package in sorted(own.items()) if package.origin.get("url") != directory.as_uri()]
    lines = project["indexes"] + pins if own else os.environ.get("KERNEL_PIP", "").splitlines()
    with (prefix / "kernel.lock.yml").open("a") as lock:
        if lines:
            lock.write("  - pip:\n" if is_conda else "pip:\n")
        lock.writelines("    - %s\n" % json.dumps(re.sub(r"(https?://)[^/\s]*@", r"\1", line)) for line in lines)
        for name, package in sorted(build.provided.items()):
            if name not in own and not is_conda:
                lock.write("# Already installed: %s==%s\n" % (name, package.version))


def write_programs(build):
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


def finish(build):
    own = build.own()
    write_lock(build, own)
    is_image_python = (
        os.path.realpath(shutil.which("python3") or "") == interpreter[0] and not (prefix / "python").exists()
    )
    if is_image_python and not (own or is_conda or is_locked or build.warnings or "uvOptions" in project):
        say("All requirements are already satisfied. Nothing was installed.")
        for path in set(prefix.iterdir()) - {work, prefix / "kernel.lock.yml"}:
            shutil.rmtree(str(path)) if path.is_dir() and not path.is_symlink() else path.unlink()
        return
    scripts = write_programs(build) if prefix.name == "project" else []
    scripts += adopt_scripts(prefix / "bin", prefix / "bin/python3") if build.below and not is_conda else []
    write(records / "warnings", "".join("Warning: %s\n" % warning for warning in build.warnings))
    if isinstance(build.installer, Pip) and own:
        return
    if not build.compiled:
        compiled_packages.save(own.values())
    record = {"key": project.get("dependencies"), "interpreter": interpreter, "conda": conda_definition}
    record.update({"packages": {name: package.version for name, package in own.items()}, "wanted": build.wanted})
    record.update({"replaced": [str(build.provided[name].info) for name in own if name in build.provided]})
    record.update({"with": project["with"], "scripts": scripts, "sources": project.get("sources")})
    write(records / "build.json", json.dumps(record))


def main():
    earlier = earlier_build()
    if (prefix / "pyvenv.cfg").exists() and earlier.get("interpreter") != interpreter:
        sys.exit(START_AGAIN)
    delete(earlier.get("scripts", []))
    shutil.rmtree(str(records), ignore_errors=True)
    indexes.configure()
    os.environ.setdefault("UV_HTTP_TIMEOUT", "180")
    # Ninja counts the host's CPUs, and its compilers would then exceed the build's memory.
    for name in "MAX_JOBS", "CMAKE_BUILD_PARALLEL_LEVEL":
        os.environ.setdefault(name, os.environ.get("OMP_NUM_THREADS", "1"))
    build = None
    try:
        build = Build(earlier)
        build.run()
    except Failure as failure:
        if not failure.is_printed:
            say(failure.output)
        if missing.is_miss(failure):
            missing.say_missing(failure, build)
        inputs = ", ".join(project["files"] + ["--with"] * bool(project["with"]))
        say("Error: %s%s" % (inputs and inputs + ": ", failure.summary()))
        sys.exit(1)
    finish(build)


main()
