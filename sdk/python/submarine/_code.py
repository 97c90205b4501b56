"""Uploads a directory of code. The rules are those of the CLI, in contract/workload/code-filter.ts."""

from __future__ import annotations

import base64
import json
import os
import re
from functools import lru_cache, partial
from pathlib import Path
from typing import Callable, Iterator

from ._client import Client, Json, default_client
from ._errors import SubmarineError, warn
from ._git import (
    Repository,
    Rule,
    git_bytes,
    git_directory,
    last_match,
    parse_rules,
    read_repository,
    run_git,
    text_of,
    verdict,
)
from ._ignored_data import warn_of_ignored_data
from ._trees import encode_name, entry_of, upload_tree

_NEVER = ".git node_modules __pycache__ .submarine .venv .ipynb_checkpoints .mypy_cache .ssh .gnupg".split()
_CREDENTIALS = """.env .env.* *.env .env~ .envrc !.env.example !.env.sample !.env.template .netrc _netrc
    .git-credentials .pypirc .npmrc .aws/ .kube/ **/.docker/config.json""".split()
_WANDB_RUNS = "**/wandb/run-*/\n**/wandb/offline-run-*/\n**/wandb/latest-run\n**/wandb/debug*.log"
#: These files decide which packages a run gets, so they are uploaded even if git ignores them.
_VERSION_FILE = re.compile(r"(uv|poetry|.*\.py)\.lock|pylock(\..*)?\.toml|\.python-version")
_KEY = re.compile(
    rb"-----BEGIN [A-Z0-9 ]*PRIVATE KEY(?: BLOCK)?-----(?:\\[rn]|\s)+(?:[\w-]+: .*\n\s*){0,8}[A-Za-z0-9+/]{40}"
    rb'|^PuTTY-User-Key-File-\d|^AGE-SECRET-KEY-1|"token": *"sdc_[\w-]{43}"',
    re.MULTILINE,
)
_ENVIRONMENT_MARKERS = ["pyvenv.cfg", "conda-meta"]
#: The entries that `python -m venv .` and pip add to a project's own directory.
_ENVIRONMENT_PARTS = _ENVIRONMENT_MARKERS + "bin Scripts lib Lib lib64 include Include share".split()
#: The user's configuration must not run a diff program, expand submodules or change the format.
_DIFF = """diff --relative --no-renames --no-ext-diff --no-textconv --no-color --submodule=short
    --src-prefix=a/ --dst-prefix=b/""".split()
_DIFF_FAILED = b"# The changes were not recorded: `git diff` failed, timed out or was too large.\n"
_MOST_DIFF_BYTES = 1024**2
#: Windows limits a command line to 32,767 characters.
_MOST_PATH_CHARACTERS = 24_000
_MOST_CHANGES, _MOST_UNTRACKED, _MOST_CONTENTS = 10_000, 10_000, 200
#: Lists the last commits that changed Python code or its dependencies. A partial clone must not download trees for it.
_CODE_HISTORY = """-c protocol.allow=never --no-literal-pathspecs log --max-count=100 --no-show-signature
    --format=%x01%ct -z --name-only --no-renames --no-follow --no-color --relative --root
    --ignore-missing HEAD ^HEAD~300 -- *.py *requirements* pyproject.toml env*.y*ml""".split()
_MOST_HISTORY_NAMES = 5000
_MAX_SKIPPED = 5000
_UNLISTED = ".git .submarine __pycache__ .mypy_cache .ipynb_checkpoints".split()
_TAG_FILTERS = ["", "--tags", "--tags --match=*[0-9]*", "--tags --match=v[0-9]*"]


def upload_code(directory: str | os.PathLike[str], *, client: Client | None = None) -> Json:
    """Uploads a directory, and returns the `code` of an experiment, session or endpoint. Raises SubmarineError.

    Private keys, credential files, virtual environments, and what git or .submarineignore ignores are left out.
    """
    root = Path(directory).resolve()
    root = root if _is_session_home(root) else checked_root(root)
    skipped: list[Json] = []
    files = list(_select(root, Path.home().resolve(), skipped.append))
    warn_of_ignored_data(skipped)
    entries = [entry_of("/".join(map(encode_name, file.relative_to(root).parts)), file) for file in files]
    code: Json = {}
    records = {"skipped.json": _skipped_record(skipped)} if skipped else {}
    if commit := run_git(root, "rev-parse", "HEAD"):
        code["git"] = {"commit": commit, "dirty": bool(run_git(root, "status", "--porcelain", "-unormal", "--", "."))}
        if branch := run_git(root, "branch", "--show-current"):
            code["git"]["branch"] = branch[:256]
        may_show = partial(_may_show, root, set(files), *_own_rules(root))
        if code["git"]["dirty"] and (diff := _read_diff(root, commit, may_show)):
            records["git.diff"] = diff
        records["git.json"] = _read_record(root, commit, may_show)
    if records:
        parent = {"path": ".submarine", "type": "directory", "mode": 0o755, "mtime_us": 0, "bytes": 0}
        entries.append(parent)
        for name, content in records.items():
            entries.append({**parent, "type": "file", "mode": 0o644, "path": f".submarine/{name}", "content": content})
    return {"upload": upload_tree(client or default_client(), entries, f"code {root}"), **code}


def _skipped_record(skipped: list[Json]) -> bytes:
    """Returns the JSON with which a node explains a missing file. See contract/workload/skipped-paths.ts."""
    listed = sorted(skipped, key=lambda one: (one["path"][:-1].count("/"), one["path"]))[:_MAX_SKIPPED]
    return json.dumps(listed, ensure_ascii=False, separators=(",", ":")).encode(errors="replace")


def _describe_skipped(root: Path, path: Path, rules: list[Rule] | None, credentials: list[Rule]) -> Json:
    """Returns an entry of that record. `rules` are given if the path is ignored."""
    is_directory = os.path.isdir(path) and not path.is_symlink()
    entry: Json = {"path": path.relative_to(root).as_posix() + "/" * is_directory}
    if path.name.lower() in _NEVER:
        return {**entry, "why": "key" if path.name.lower() in (".ssh", ".gnupg") else "tool"}
    if verdict(path, credentials):
        return {**entry, "why": "credentials"}
    if _is_environment(path) or (path.name in _ENVIRONMENT_PARTS and _is_environment(path.parent)):
        return {**entry, "why": "environment"}
    if rules is None:
        return {**entry, "why": "key"}
    entry["why"] = "ignored"
    matches = (last_match(one, rules) for one in (path, *path.parents))
    if source := next((rule.source for rule in matches if rule and not rule.line.startswith("!")), ""):
        entry["rule"] = source
    return {**entry, "isPackage": True} if is_directory and os.path.exists(path / "__init__.py") else entry


def _may_show(root: Path, uploaded: set[Path], own: list[Rule], credentials: list[Rule], name: str) -> bool:
    path = root / name
    # Git also reports a file as deleted that is only untracked now, often because it was a secret.
    if path in uploaded or os.path.lexists(path):
        return path in uploaded
    return not any(
        one.name.lower() in _NEVER or verdict(one, own, one != path) or verdict(one, credentials, one != path)
        for one in (path, *path.parents)[: name.count("/") + 1]
    )


def _read_record(root: Path, commit: str, may_show: Callable[[str], bool]) -> bytes:
    """Returns the JSON from which a node creates a task's `.git`. See contract/workload/git-record.ts."""

    def text(*args: str) -> str:
        return (git_bytes(root, *args) or b"").decode(errors="replace")

    raw = text(*_DIFF, "--raw", "-z", "--no-abbrev", "--ignore-submodules", commit, "--")
    changed = [one for one in re.findall(r":(\d+) \d+ (\w+) [^\0]+\0([^\0]+)\0", raw) if may_show(one[2])]
    changes: list[Json] = []
    bytes_left = _MOST_DIFF_BYTES
    for mode, blob, name in changed[:_MOST_CHANGES]:
        old = git_bytes(root, "cat-file", "blob", blob) if len(changes) < _MOST_CONTENTS else None
        content = None
        if old is not None and len(old) <= bytes_left and not _is_key(old):
            content, bytes_left = base64.b64encode(old).decode(), bytes_left - len(old)
        changes.append({"path": encode_name(name), "mode": mode, "base64": content})
    url = text("config", "--get", "remote.origin.url").strip()
    untracked = text("ls-files", "-z", "--others", "--exclude-standard").split("\0")[:-1]
    commits = [re.split("\0\n?", one) for one in text(*_CODE_HISTORY).split("\x01")[1:101]]
    files: list[list[str]] = []
    names_left = _MOST_HISTORY_NAMES
    for fields in commits:
        names = [name for name in fields if name.endswith(".py")][:names_left]
        names_left -= len(names)
        files.append([name for name in names if may_show(name)])
    record = {
        "commit": text("cat-file", "commit", commit),
        "descriptions": [text("describe", "--long", "--always", *one.split(), commit).strip() for one in _TAG_FILTERS],
        "origin": "" if re.search(r"\s|::", url) else re.sub(r"^(?!git@)([\w+]+://)?.*@|[?#].*", r"\1", url),
        "untracked": [encode_name(name) for name in untracked if may_show(name)][:_MOST_UNTRACKED],
        "changes": changes,
        "times": [int(fields[0]) for fields in commits],
        "files": files,
    }
    return json.dumps(record, ensure_ascii=False, separators=(",", ":")).encode()


def _read_diff(root: Path, commit: str, may_show: Callable[[str], bool]) -> bytes:
    """Returns the uncommitted changes like `readGitDiff` in cli/code-upload/git.ts, without files that are left out or held a key."""
    if (names := run_git(root, *_DIFF, "--name-only", "-z", commit, "--")) is None:
        return _DIFF_FAILED
    changed = names.split("\0")[:-1]
    # A path also selects everything below it, which matters if a file has replaced a directory.
    hidden = {one for name in changed if not may_show(name) for one in (Path(name), *Path(name).parents)}
    shown, characters = [], 0
    for name in changed:
        if Path(name) not in hidden and characters + len(name) <= _MOST_PATH_CHARACTERS:
            shown.append(name)
            characters += len(name) + 3
    if not shown:
        return b""
    if (patch := git_bytes(root, *_DIFF, commit, "--", *shown)) is None:
        return _DIFF_FAILED
    text, omitted = b"", len(changed) - len(shown)
    for section in re.split(rb"(?m)^(?=diff --git )", patch):
        if len(text) + len(section) > _MOST_DIFF_BYTES or _is_key(b"\n".join(re.findall(rb"(?m)^[- ](.*)", section))):
            omitted += 1
        else:
            text += section
    return (b"# Changed files left out (not uploaded, secret or too large): %d\n" % omitted if omitted else b"") + text


def checked_root(directory: str | os.PathLike[str]) -> Path:
    """Resolves a directory to upload. Raises SubmarineError if it is or contains the home directory."""
    root, home = Path(directory).resolve(), Path.home().resolve()
    if root in (home, *home.parents):
        message = f"Refusing to upload {root}: it is or contains your home directory. Use a project directory."
        raise SubmarineError("invalid_request", message)
    return root


def _is_session_home(root: Path) -> bool:
    """The default session works in its home, where hidden entries hold caches, packages, settings and credentials."""
    return bool(os.environ.get("SUBMARINE_LOGIN_FILE")) and root == Path.home().resolve()


def is_excluded(root: Path, path: Path) -> bool:
    """Whether a path below `root` belongs to a tool or may hold credentials. Warns about the latter."""
    return path.name.lower() in _NEVER or _is_confidential(path, _credential_rules(root))


def _is_confidential(path: Path, credentials: list[Rule]) -> bool:
    if found := verdict(path, credentials) or _holds_key(path):
        warn(f"Skipped {path}, which may contain credentials. Use a secret instead.")
    return found


@lru_cache(maxsize=1)
def _credential_rules(root: Path) -> list[Rule]:
    return parse_rules(root, "\n".join(_CREDENTIALS), ignore_case=True)


def _own_rules(root: Path) -> tuple[list[Rule], list[Rule]]:
    """Returns the rules of .submarineignore, and the rules for credential files."""
    hidden = "/.*\n!/.python-version\n" if _is_session_home(root) else ""
    text = text_of(root / ".submarineignore")
    own = parse_rules(root, hidden) + parse_rules(root, text, file=".submarineignore")
    # `!data/**` is meant for the data, so a credential file needs a pattern that names it.
    return own, _credential_rules(root) + [rule for rule in own if rule.line[0] == "!" and rule.line[-1] != "*"]


def _select(root: Path, home: Path, on_skip: Callable[[Json], None] = lambda _: None) -> Iterator[Path]:
    own, credentials = _own_rules(root)
    wandb_runs = parse_rules(root, _WANDB_RUNS)
    # Unlike git, `!data/labels.csv` works although `data/` is ignored.
    opened = {one for rule in own if rule.line.startswith("!") for one in (root / rule.line.lstrip("!/")).parents}

    def walk(directory: Path, git: Repository, in_git_ignored: bool, in_own_ignored: bool) -> Iterator[Path]:
        file = (directory / ".gitignore").relative_to(root).as_posix()
        git = git._replace(rules=git.rules + parse_rules(directory, text_of(root / file), git.ignore_case, file))
        for path in sorted(directory.iterdir()):
            chosen = verdict(path, own)
            by_own = in_own_ignored if chosen is None else chosen
            matches_git = bool(verdict(path, wandb_runs + git.rules)) and not _VERSION_FILE.fullmatch(path.name)
            by_git = chosen is None and (in_git_ignored or matches_git)
            is_ignored = by_own or (by_git and path not in git.tracked)
            if (
                path.name.lower() in _NEVER
                or (is_ignored and path not in opened)
                or _is_confidential(path, credentials)
            ):
                if path.name not in _UNLISTED:
                    on_skip(_describe_skipped(root, path, git.rules + own if is_ignored else None, credentials))
                continue
            # A workspace links to its session's inputs, where a job would mount its own.
            if path.is_symlink() and os.readlink(path).startswith("/run/submarine/mounts/"):
                continue
            is_part = directory == root and path.name in _ENVIRONMENT_PARTS and _is_environment(root)
            if chosen is not False and (is_part or _is_environment(path)):
                warn(f"Skipped {path} (virtual environment). If it is code, add !{path.name} to .submarineignore.")
                on_skip(_describe_skipped(root, path, None, credentials))
            elif path.is_symlink() or path.is_file():
                yield path
            elif path.is_dir():
                yield path
                if not is_ignored and (git_directory(path) / "HEAD").exists():
                    yield from walk(path, read_repository(path, home), False, False)
                else:
                    yield from walk(path, git, by_git, by_own)

    return walk(root, read_repository(root, home), False, False)


def _is_environment(path: Path) -> bool:
    return not path.is_symlink() and any(os.path.exists(path / name) for name in _ENVIRONMENT_MARKERS)


def _holds_key(path: Path) -> bool:
    return path.is_file() and path.stat().st_size <= 64 * 1024 and _is_key(path.read_bytes())


def _is_key(content: bytes) -> bool:
    # Without its zero bytes, UTF-16 reads like ASCII.
    return bool(_KEY.search(content.replace(b"\0", b"")))
