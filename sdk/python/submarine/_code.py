"""Uploads a directory of code. The rules are those of the CLI, in contract/workload/upload-rules.ts."""

from __future__ import annotations

import os
import re
import subprocess
import tarfile
import tempfile
from fnmatch import fnmatchcase
from glob import escape
from pathlib import Path
from typing import Iterator, Sequence, Tuple

from ._client import Client, Json, default_client
from ._errors import SubmarineError, warn

_NEVER = ".git node_modules __pycache__ .submarine .venv .ipynb_checkpoints .mypy_cache .ssh .gnupg".split()
_CREDENTIALS = """.env .env.* *.env .envrc !.env.example !.env.sample !.env.template .netrc .git-credentials .pypirc
    .npmrc .aws/ .kube/ **/.docker/config.json""".split()
_KEY = re.compile(
    rb"-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----(?:\\[rn]|\s)+(?:[\w-]+: .*\n\s*){0,8}[A-Za-z0-9+/]{40}"
    rb'|^PuTTY-User-Key-File-\d|^AGE-SECRET-KEY-1|"token": *"sdc_[\w-]{43}"',
    re.MULTILINE,
)
#: A directory, and a gitignore(5) pattern that applies below it.
Rule = Tuple[Path, str]


def upload_code(directory: str | os.PathLike[str], *, client: Client | None = None) -> Json:
    """Uploads a directory, and returns the `code` of an experiment, session or endpoint. Raises SubmarineError.

    Private keys, credential files and the matches of .gitignore and .submarineignore are left out.
    """
    root = checked_root(directory)
    files = list(_select(root, Path.home().resolve()))
    with tempfile.TemporaryDirectory() as temporary:
        archive = Path(temporary, "code.tar.gz")
        with tarfile.open(archive, "w:gz", compresslevel=1) as tar:
            for file in files:
                tar.add(file, file.relative_to(root).as_posix(), recursive=False)
        code = {"upload": (client or default_client()).blobs.create(upload=archive)["sha256"]}
    if commit := _git(root, "rev-parse", "HEAD"):
        code["git"] = {"commit": commit, "dirty": bool(_git(root, "status", "--porcelain", "--", "."))}
        if branch := _git(root, "branch", "--show-current"):
            code["git"]["branch"] = branch[:256]
    return code


def checked_root(directory: str | os.PathLike[str]) -> Path:
    """Resolves a directory to upload. Raises SubmarineError if it is or contains the home directory."""
    root, home = Path(directory).resolve(), Path.home().resolve()
    if root in (home, *home.parents):
        message = f"Refusing to upload {root}: it is or contains your home directory. Use a project directory."
        raise SubmarineError("invalid_request", message)
    return root


def is_excluded(root: Path, path: Path) -> bool:
    """Whether a path below `root` belongs to a tool or may hold credentials. Warns about the latter."""
    return path.name in _NEVER or _is_confidential(path, [(root, one) for one in _CREDENTIALS])


def _is_confidential(path: Path, credentials: list[Rule]) -> bool:
    if found := _is_ignored(path, credentials) or _holds_key(path):
        warn(f"Skipped {path}, which may contain credentials. Use a secret instead.")
    return found


def _select(root: Path, home: Path) -> Iterator[Path]:
    own = _read_rules(root, ".submarineignore")
    # `!data/**` is meant for the data, so a credential file needs a pattern that names it.
    credentials = [(root, one) for one in _CREDENTIALS] + [rule for rule in own if not rule[1].endswith("*")]
    names = _git(root, "ls-files", "-z", "--cached", "--ignored", "--exclude-standard").split("\0")
    tracked = {path for name in names for path in (root / name, *(root / name).parents)}

    def walk(directory: Path, inherited: list[Rule]) -> Iterator[Path]:
        rules = inherited + _read_rules(directory, ".gitignore")
        for path in sorted(directory.iterdir()):
            if path.name in _NEVER or _is_ignored(path, own if path in tracked else rules + own):
                continue
            if _is_confidential(path, credentials):
                continue
            if path.is_symlink() or path.is_file():
                yield path
            elif path.is_dir():
                yield path
                yield from walk(path, rules)

    top = next((one for one in (root, *root.parents) if one != home and (one / ".git").exists()), root)
    outer = _read_rules(top, ".git/info/exclude")
    for parent in reversed(root.relative_to(top).parents):
        outer += _read_rules(top / parent, ".gitignore")
    return walk(root, outer)


def _holds_key(path: Path) -> bool:
    return path.is_file() and path.stat().st_size <= 64 * 1024 and bool(_KEY.search(path.read_bytes()))


def _read_rules(directory: Path, name: str) -> list[Rule]:
    text = (directory / name).read_text("utf-8-sig", "replace") if (directory / name).is_file() else ""
    return [(directory, line.rstrip()) for line in text.splitlines() if line.strip() and not line.startswith("#")]


def _is_ignored(path: Path, rules: list[Rule]) -> bool:
    for base, pattern in reversed(rules):
        glob = re.sub(r"\\(.)", lambda match: escape(match[1]), pattern.lstrip("!").rstrip("/")).replace("[^", "[!")
        parts = path.parts[len(base.parts) :] if "/" in glob else [path.name]
        if _matches(parts, glob.lstrip("/").split("/")) and (not pattern.endswith("/") or path.is_dir()):
            return not pattern.startswith("!")
    return False


def _matches(parts: Sequence[str], globs: Sequence[str]) -> bool:
    if not parts or not globs:
        return not parts and not globs
    if globs[0] == "**":
        return any(_matches(parts[skipped:], globs[1:]) for skipped in range(len(parts) + 1))
    return fnmatchcase(parts[0], globs[0]) and _matches(parts[1:], globs[1:])


def _git(directory: Path, *args: str) -> str:
    """Returns the output, or "" if git fails or is not installed."""
    try:
        done = subprocess.run(["git", *args], cwd=directory, capture_output=True, check=True, timeout=10)
        return os.fsdecode(done.stdout).strip()
    except (OSError, subprocess.SubprocessError):
        return ""
