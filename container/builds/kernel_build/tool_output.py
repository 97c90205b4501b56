"""Runs an installer, and finds the cause of a failure in its output."""

import collections
import os
import re
import subprocess
import sys
import threading
from pathlib import Path
from typing import Sequence

from build_plan import directory, main_file, pack, project

NETWORK_ERROR = r"error sending request|(NewConnection|ConnectTimeout|Proxy|SSL)Error|All attempts to connect"
# The Debian packages of programs that source packages often run.
BUILD_PROGRAMS = {name: name for name in ["cmake", "gfortran", "make", "pkg-config", "swig"]}
BUILD_PROGRAMS.update(mpicc="libopenmpi-dev", protoc="protobuf-compiler")
# The Debian packages of libraries that source packages often need, by the error that their absence causes.
BUILD_LIBRARIES = {
    r"Cannot compile MPI programs|\bmpi\.h: No such file": "libopenmpi-dev",
    r"pg_config executable not found|libpq-fe\.h: No such file": "libpq-dev",
    r"portaudio\.h: No such file": "portaudio19-dev",
    r"graphviz/cgraph\.h: No such file": "libgraphviz-dev",
    r"GL/osmesa\.h: No such file": "libosmesa6-dev",
}
NOT_INSTALLED = r"'{0}'( failed)?: No such file|No such file or directory: '{0}'| {0}: (command )?not found"


class Failure(Exception):
    def __init__(self, output: str, is_printed: bool = True, status: int = 1) -> None:
        super().__init__(output)
        self.output, self.is_printed, self.status = output, is_printed, status

    def find(self, pattern: str) -> "re.Match[str] | None":
        return re.search(pattern, self.output, re.M)

    def summary(self) -> str:
        """Returns the tool's own message in one line."""
        text = self.output
        if self.find(NETWORK_ERROR):
            host = self.find(r"for url \(\w+://(?:[^/@\s]*@)?([^/)]+)")
            return (
                "Cannot reach %s. Check the address, ask your admin for a mirror or a proxy, "
                % (host.group(1) if host else "the package index")
                + "or use `submarine environment pack` on a connected machine."
            )
        # A cause of uv continues on indented lines. Pip starts with "ERROR:", and Poetry has no prefix.
        parts = re.findall(r"^(?:error:|ERROR:|  cause:) (.*(?:\n {5,}\S.*)*)", text, re.M)
        parts = [part for part in parts if not re.match("The build backend returned|Call to `", part)]
        if self.find(r"\[std(err|out)\]|exited-with-error"):
            compiler = re.findall(r"^ +(\S+:\d+: (?:fatal )?error: .*)", text, re.M)[:1]
            exception = re.findall(r"^ +((?:[\w.]*(?:Error|Exception)|error): .*)", text, re.M)[-1:]
            parts += compiler or exception or text.split("\nhint:")[0].strip().splitlines()[-1:]
        summary = ": ".join(" ".join(part.split()).rstrip(".") for part in parts or text.strip().split("\n\n")[-1:])
        if len(summary) > 420:
            summary = summary[:200] + " ... " + summary[-215:]
        return summary + "." + self._hint()

    def _hint(self):
        if pack:
            return " Create the pack again for these packages and this image's Python."
        if self.find(r"needs to be updated"):
            return " Run `uv lock`."
        if self.find(NOT_INSTALLED.format(r"\S*\b(g?cc|[cg]\+\+)")):
            return " The image has no compiler. Add --apt build-essential."
        if self.find(r"Git executable not found|Cannot find command 'git'"):
            return " Add --apt git."
        for program, package in BUILD_PROGRAMS.items():
            if self.find(NOT_INSTALLED.format(program)):
                return " The image has no %s. Add --apt %s." % (program, package)
        for error, package in BUILD_LIBRARIES.items():
            if self.find(error):
                return " The image lacks a system library. Add --apt %s." % package
        # Before 2021, pip installed conflicting pins. The package's own ranges often still have a solution.
        if self.find(r"depends on .* and you require") and main_file.suffix == ".txt":
            for file in project["files"]:
                if Path(file).name == "setup.py" and "--editable=." in project["args"]:
                    return " To install only the dependencies in setup.py, add --kernel %s." % file
        return ""


def say(text: str) -> None:
    sys.stdout.buffer.write(text.encode("utf-8", "replace") + b"\n")
    sys.stdout.flush()


def report_progress(finished: threading.Event) -> None:
    """The tools print nothing while they compile a package."""
    minutes = 0
    while not finished.wait(60):
        minutes += 1
        say("Still working (%d min)" % minutes)


def run(command: "Sequence[str | Path]", quiet: bool = False, **variables: "str | Path | None") -> str:
    """Runs a command in the project, and returns the end of its output. None unsets a variable. Raises Failure."""
    process = subprocess.Popen(
        [str(word) for word in command],
        cwd=str(directory),
        env={name: str(value) for name, value in {**os.environ, **variables}.items() if value is not None},
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
    )
    finished = threading.Event()
    threading.Thread(target=report_progress, args=[finished], daemon=True).start()
    lines = collections.deque(maxlen=20000)
    for line in process.stdout or ():
        lines.append(line.decode("utf-8", "replace").rstrip())
        if not quiet:
            say(lines[-1])
    finished.set()
    if process.wait():
        raise Failure("\n".join(lines), not quiet, process.returncode)
    return "\n".join(lines)
