"""Makes the Python programs on the PATH see the packages of a virtual environment on top of theirs."""

import os
import re
import sys
from pathlib import Path


def adopt_scripts(target: Path, python: Path) -> "list[str]":
    """Copies programs such as torchrun into the directory `target`, to run on `python`. Returns the paths of the copies."""
    own, copies, seen = os.path.realpath(sys.executable), [], set(os.listdir(str(target)))
    for directory in filter(os.path.isdir, dict.fromkeys(map(os.path.realpath, os.get_exec_path()))):
        for script in Path(directory).glob("*"):
            if script.name in seen or not os.access(str(script), os.R_OK) or not script.is_file():
                continue
            seen.add(script.name)
            copy = target / script.name
            with script.open("rb") as file:
                first = re.match(rb"#! ?(/[!-~]*python[\d.]*)\s*$", file.readline(300))
                if first and os.path.realpath(first.group(1).decode()) == own:
                    copy.write_bytes(b"#!" + bytes(python) + b"\n" + file.read())
                    copy.chmod(0o755)
                    copies.append(str(copy))
    return copies
