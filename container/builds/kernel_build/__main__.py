"""Installs the pip packages of a kernel, and adds them to its lock. It runs on the kernel's Python, 3.6 or newer.

The project's tool first lists what it would install into an empty environment. The packages of an earlier build stay
only if they are on that list, so the result does not depend on that build. See docs/design/packages.md#reuse.
"""

import os
import re
import shutil
import sys

import compiled_packages
import dates
import earlier_lock
import indexes
import missing
import python_choice
from build_imports import LINKED, TOOLS, BuildImports, first_arguments, requirement_of
from build_plan import (
    START_AGAIN,
    as_of,
    directory,
    earlier_build,
    is_conda,
    is_locked,
    main_file,
    prefix,
    project,
    records,
    work,
    write,
)
from build_results import finish, interpreter, is_image_python
from gpu_fit import GpuFit
from installers import (
    WITHOUT_DATE,
    Pip,
    UvPip,
    choose_installer,
    constraint_options,
    install_editable,
    is_readable_by_pip,
    uv_pip,
)
from site_packages import (
    advertised,
    create_environment,
    delete,
    image_packages,
    normalize,
    packages_in,
    site_of,
    uninstall,
)
from tool_output import NETWORK_ERROR, Failure, say
from torch_set import TorchSet

PIP_ONLY = (
    r"Unsupported editable|Ignoring unsupported option|Expected `--hash`|Unexpected '-'|Couldn't parse requirement"
)
NOT_A_PACKAGE = r"Multiple top-level|Unable to determine which files|No file/folder found|Expected a Python module"
OFFLINE = {"UV_OFFLINE": "1", "UV_NO_BUILD_ISOLATION": "1"}

site = site_of(prefix)
has_lock = is_locked and main_file.name != "pyproject.toml"


class Build:
    def __init__(self, earlier):
        self.earlier = earlier
        self.pins = earlier.get("packages", {})
        self.below = [path for path in sys.path if path.endswith(("site-packages", "dist-packages"))]
        # A pack is a sign that no index is reachable. Otherwise a lock is installed exactly, and hides other packages.
        self.tries_offline = project.get("isOnPack") and not is_conda and not as_of
        # The image's packages have no dates.
        hides_image = not is_conda and (as_of or sys.base_prefix == str(prefix / "python"))
        if (is_locked and not self.tries_offline) or hides_image:
            self.below = []
        hidden = set(map(normalize, project["pinnedToIndex"])) | (set(self.pins) if is_conda else set())
        self.provided = {name: package for name, package in packages_in(*self.below).items() if name not in hidden}
        self.installer = choose_installer()
        self.imports = BuildImports(self.below)
        self.wanted, self.warnings = {}, []
        # The names of the local packages that need no new build.
        self.compiled = set()
        self.python = python_choice.PythonChoice(is_inherited=bool(earlier))
        # A lock, a conda file and a script's header list all that the code needs.
        is_complete = is_locked or is_conda or project.get("script")
        self.lost = image_packages() if (hides_image or not is_image_python) and not is_complete else {}
        self.torch = TorchSet({**self.lost, **self.provided}, self.provided, earlier)
        self.fit = GpuFit(earlier, self.python)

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
                if not first and not self.wanted:
                    self.python.check_direct()
                if self.work_around(failure):
                    continue
                if not first:
                    self.python.check_failure(self.wanted, failure.summary())
                    if as_of:
                        dates.require_dates(self.python.args or project["with"])
                raise first or failure

    def install(self):
        if not is_locked and not self.wanted:
            with advertised(prefix, self.provided.values() if self.imports.seen else []):
                # Extensions are compiled for the GPUs of the first PyTorch that is installed.
                if "torch" in self.imports.seen:
                    self.installer.limits = self.fit.limits_for(first_arguments([requirement_of("torch")]))
                self.imports.install_first(self.installer, {})
        self.wanted = self.resolve()
        self.remove_unwanted()
        reused = [package for name, package in self.provided.items() if name not in self.wanted]
        with advertised(prefix, [] if isinstance(self.installer, Pip) else reused):
            if is_locked and (indexes.mirror or (as_of and project["tool"] == "poetry")):
                self.install_by_hashes()
            self.imports.install_first(self.installer, self.wanted)
            pins = [pin for name, pin in self.wanted.items() if name not in self.compiled]
            if not (isinstance(self.installer, Pip) and self.fit.install_with_pip(self.installer, self.provided)):
                self.installer.install(sorted(self.compiled), pins)
        if not is_locked and self.torch.finds_mismatch(self.wanted, self.own()):
            return self.install()
        if self.compiled:
            compiled_packages.restore()
        elif project.get("editable"):
            self.install_project()
        if is_locked and project["with"]:
            limits = [] if "torch" in self.wanted else self.fit.limits_for(project["with"])
            uv_pip(project["with"] + constraint_options("fit", limits))
        self.add_setuptools()

    def install_by_hashes(self):
        """Installs a lock's PyPI packages with uv, which knows the mirror, and the date for their build dependencies."""
        lines = indexes.mirrored_requirements(self.wanted)
        lines = [line for line in lines if line.split("==")[0] not in self.imports.deferred]
        is_dated = as_of and dates.covers(line.split()[0] for line in lines)
        if lines and as_of and not is_dated:
            self.warnings.append("--as-of does not apply to build dependencies: the lock has newer or undated files.")
        if lines:
            args = ["--directory", "/", "--no-deps", "-r", write(work / "mirrored.txt", "\n".join(lines))]
            uv_pip(args, prefix, False, **({} if is_dated else WITHOUT_DATE))

    def needs_setuptools(self):
        """Before Python 3.12, every environment had setuptools, so code imports pkg_resources without requiring it."""
        is_old = as_of or (sys.version_info < (3, 12) and (python_choice.reason or not is_locked))
        return is_old and not self.below

    def add_setuptools(self):
        if self.needs_setuptools() and not (site / "setuptools").exists():
            try:
                uv_pip(["--directory", "/", TOOLS["pkg_resources"]], quiet=True)
            except Failure as failure:
                # Nothing requires it, and a mirror or a pack may lack it.
                say("Continuing without setuptools. " + failure.summary())

    def resolve(self):
        # An edit of a C file must not update the dependencies.
        is_same = self.earlier.get("wanted") and self.earlier["key"] == project.get("dependencies")
        if is_same and self.fit.is_unchanged and not is_locked and not self.wanted:
            self.torch.restore(self.installer, self.earlier)
            self.fit.restore(self.installer)
            return self.earlier["wanted"]
        say("Resolving dependencies")
        if is_locked or not isinstance(self.installer, UvPip):
            wanted = self.dry_run() if has_lock else self.fit.resolve(self.installer, self.dry_run)
        else:
            installer = self.installer
            # A Python that was chosen for the limits must be checked with them.
            self.fit.restore(installer)
            self.python.check_start(installer.arguments())
            wanted = self.fit.resolve(
                installer, lambda: self.torch.resolve(installer, lambda: self.dry_run_with_pkg_resources(installer))
            )
        self.python.check_pins(wanted, self.earlier.get("wanted", {}))
        return wanted

    def dry_run(self):
        with advertised(work / "empty", [] if isinstance(self.installer, Pip) else self.provided.values()):
            return self.installer.resolve(work / "empty")

    def dry_run_with_pkg_resources(self, installer):
        """Pins that need an older Python predate setuptools 82, which lacks pkg_resources. PyTorch 1.10 imports it."""
        wanted, preferred = self.dry_run(), installer.preferred
        major = re.match(r"setuptools==(\d+)", wanted.get("setuptools", ""))
        if as_of or not python_choice.reason or not major or int(major.group(1)) < 82:
            return wanted
        installer.preferred = preferred + [TOOLS["pkg_resources"]]
        try:
            return self.dry_run()
        except Failure:
            # The requirements ask for the newer version.
            installer.preferred = preferred
            return wanted

    def remove_unwanted(self):
        installed, before = self.own(), self.earlier.get("wanted", {})
        keeps_added = is_locked and self.earlier.get("with") and set(self.earlier["with"]) <= set(project["with"])
        keeps_added = keeps_added and self.fit.is_unchanged

        def is_wanted(name, package):
            if package.origin.get("url", "").startswith("file:"):
                return False
            if name not in self.wanted:
                is_added = keeps_added or (name == "setuptools" and self.needs_setuptools())
                return is_added and name not in before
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
        try:
            Pip(["--no-deps", "-e."]).install() if isinstance(self.installer, Pip) else install_editable(["."])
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
        elif failure.find(PIP_ONLY) and isinstance(installer, UvPip) and is_readable_by_pip():
            say("Using pip, because uv does not support a line. " + failure.summary())
            self.use_pip(installer.arguments() + installer.added)
        elif failure.find(NOT_A_PACKAGE) and self.leave_out_project():
            self.warnings.append("The project itself is not installed. " + failure.summary())
        elif self.provided and "UV_OFFLINE" not in os.environ and failure.find(NETWORK_ERROR):
            say("The package index is unreachable. Trying with the packages of the image or environment.")
            os.environ.update(OFFLINE)
        else:
            return self.imports.supply(failure, installer)
        return True

    def use_pip(self, args):
        # Pip lists no pins, and would compile old packages before it fails.
        self.python.check_failure({})
        if as_of:
            dates.require_dates(args)
            args += dates.pip_constraints(args)
            self.warnings.append("--as-of does not apply to build dependencies, because a requirement needs pip.")
        self.add_setuptools()
        self.installer = Pip(args)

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


def link_startup():
    """Lets a Python that the kernel contains find the SDK and the hooks if a command replaces PYTHONPATH."""
    for entry in sys.path:
        if entry.startswith(str(prefix) + "/") and entry.endswith(".zip") and not os.path.lexists(entry):
            os.symlink("/run/submarine/tools/python-startup", entry)


def main():
    python_choice.follow_date()
    earlier = earlier_build()
    # Its source packages were built with the tools of another date.
    if earlier and earlier.get("asOf", "") != as_of:
        sys.exit(START_AGAIN)
    if (prefix / "pyvenv.cfg").exists() and earlier.get("interpreter") != interpreter:
        sys.exit(START_AGAIN)
    delete(earlier.get("scripts", []))
    shutil.rmtree(str(records), ignore_errors=True)
    indexes.configure()
    if as_of:
        os.environ["UV_EXCLUDE_NEWER"] = as_of
    os.environ.setdefault("UV_HTTP_TIMEOUT", "180")
    # Ninja counts the host's CPUs, and its compilers would then exceed the build's memory.
    for name in "MAX_JOBS", "CMAKE_BUILD_PARALLEL_LEVEL":
        os.environ.setdefault(name, os.environ.get("OMP_NUM_THREADS", "1"))
    build = None
    try:
        build = Build(earlier)
        build.run()
        earlier_lock.restore(build)
        finish(build)
        link_startup()
    except Failure as failure:
        if not failure.is_printed:
            say(failure.output)
        if missing.is_miss(failure):
            missing.say_missing(failure, build)
        inputs = ", ".join(project["files"] + ["--with"] * bool(project["with"]))
        say("Error: %s%s" % (inputs and inputs + ": ", failure.summary()))
        sys.exit(1)


main()
