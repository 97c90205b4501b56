"""Adds the commits of an upload (cli/code-upload/history.ts) to the git repository of a workspace.

The uploaded branches become upload/NAME. A branch of the workspace follows, unless it has commits of its own.
Objects are copied and not fetched, because an upload without history has a commit whose parents are missing.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
from collections.abc import Callable
from pathlib import Path

TRACKING = "refs/remotes/upload/"
UNFINISHED = ("MERGE_HEAD", "CHERRY_PICK_HEAD", "REVERT_HEAD", "BISECT_LOG", "rebase-merge", "rebase-apply")


def read_json(file: Path) -> dict:
    """A missing or damaged file counts as empty."""
    try:
        return dict(json.loads(file.read_bytes()))
    except (OSError, ValueError, TypeError):
        return {}


class Repository:
    def __init__(self, path: Path) -> None:
        self.path = path

    def run(self, *args: str, stdin: str = "") -> str:
        """Returns the output of git. Raises OSError."""
        command = ["git", f"--git-dir={self.path}", "-c", "core.hooksPath=/dev/null", *args]
        done = subprocess.run(command, cwd=self.path.parent, input=os.fsencode(stdin), capture_output=True)
        if done.returncode:
            raise OSError(os.fsdecode(done.stderr).partition("\n")[0].rstrip("."))
        return os.fsdecode(done.stdout).rstrip("\n")

    def ask(self, *args: str) -> str | None:
        """Like `run`, but returns None if git fails."""
        try:
            return self.run(*args)
        except OSError:
            return None

    def refs(self, prefix: str) -> dict[str, str]:
        lines = self.run("for-each-ref", "--format=%(refname) %(objectname)", prefix).split("\n")
        return dict(line[len(prefix) :].split(" ") for line in lines if line)

    def head(self) -> list:
        """Returns the ref of the current branch, and the commit. Each can be None."""
        return [self.ask("symbolic-ref", "-q", "HEAD"), self.ask("rev-parse", "-q", "--verify", "HEAD")]

    def is_ancestor(self, old: str, new: str) -> bool:
        return self.ask("merge-base", "--is-ancestor", old, new) is not None

    def shallow(self) -> set[str]:
        file = self.path / "shallow"
        return set(file.read_text().split()) if file.exists() else set()


class History:
    """Call `add_objects`, merge the files, and call `move_branches`. Both raise OSError, and can be repeated."""

    def __init__(self, upload: Path, root: Path, directory: str, draft: Path) -> None:
        whole = upload / ".submarine/history.git"
        self.source = Repository(whole if whole.is_dir() else upload / directory / ".git")
        self.own = Repository(root / directory / ".git")
        self.record = read_json(upload / ".submarine/project.json")
        self.origin = read_json(upload / ".submarine/git.json").get("origin")
        self.directory, self.draft = directory, draft

    def add_objects(self, was_interrupted: bool) -> set[str]:
        """Returns the paths whose version in the workspace is committed, and part of the uploaded history."""
        own, source = self.own, self.source
        if not shutil.which("git"):
            raise OSError("neither the image nor the editor's environment has git")
        for lock in [*own.path.glob("*.lock"), *own.path.glob("refs/**/*.lock")] if was_interrupted else []:
            lock.unlink()
        # This checks the commit's hash. Without a git record, the node has made up its content.
        uploaded = source.run("--no-replace-objects", "rev-parse", "--verify", "HEAD^{object}")
        current = own.head()[1]
        if not current:
            self._create(uploaded)
        # Git uses a pack as soon as it has an index.
        for file in sorted(source.path.glob("objects/*/*"), key=lambda one: one.suffix == ".idx"):
            target = own.path / file.relative_to(source.path)
            if file.parent.name != "info" and not target.exists():
                target.parent.mkdir(exist_ok=True)
                shutil.copyfile(file, self.draft).replace(target)
        self._mark_missing_history()
        if not current or current == uploaded or not own.is_ancestor(current, uploaded):
            return set()
        committed = set(own.run("ls-tree", "-rz", "--name-only", "HEAD").split("\0"))
        edited = own.run("diff", "-z", "--name-only", "--no-renames", "HEAD", "--").split("\0")
        # Git does not look for edits in the files that it was told to skip.
        checked = {line[2:] for line in own.run("ls-files", "-vz").split("\0") if line.startswith("H ")}
        return {os.path.join(self.directory, path) for path in (committed & checked).difference(edited)}

    def _create(self, commit):
        own = self.own
        own.path.parent.mkdir(exist_ok=True)
        own.run("init", "-q", *(["--object-format=sha256"] if len(commit) == 64 else []))
        if (self.source.path / "info/exclude").exists():
            shutil.copytree(self.source.path / "info", own.path / "info", dirs_exist_ok=True)
        if self.origin:
            own.ask("remote", "add", "--", "origin", self.origin)
        for key in "user.name", "user.email", "core.filemode", "core.autocrlf":
            if value := self.record.get("config", {}).get(key):
                own.run("config", key, value)

    def _mark_missing_history(self):
        own = self.own

        def is_whole(commit):
            header = (own.ask("--no-replace-objects", "cat-file", "commit", commit) or "").partition("\n\n")[0]
            needed = [line.split()[1] for line in header.split("\n") if line.startswith(("tree ", "parent "))]
            return all(own.ask("cat-file", "-e", one) is not None for one in needed)

        for commit, replacement in self.source.refs("refs/replace/").items():
            if not is_whole(commit) and commit not in own.refs("refs/replace/"):
                own.run("update-ref", f"refs/replace/{commit}", replacement)
        for commit in own.refs("refs/replace/").keys() - self.source.refs("refs/replace/").keys():
            if self.source.ask("cat-file", "-e", commit) is not None:
                own.run("update-ref", "-d", f"refs/replace/{commit}")
        if shallow := [commit for commit in own.shallow() | self.source.shallow() if not is_whole(commit)]:
            self.draft.write_text("".join(f"{commit}\n" for commit in shallow))
            self.draft.replace(own.path / "shallow")
        else:
            (own.path / "shallow").unlink(missing_ok=True)

    def move_branches(self, last_head: list | None, note: Callable[..., None]) -> list:
        """Returns the upload's head, which is `last_head` the next time."""
        own, head = self.own, self.source.head()
        uploaded, previous, branches = self.source.refs("refs/heads/"), own.refs(TRACKING), own.refs("refs/heads/")
        is_busy = any((own.path / name).exists() for name in UNFINISHED)
        branch, commit = own.head()
        # If the branch of another worktree moved without its files, the next commit there would undo the upload.
        elsewhere = {os.fsdecode(file.read_bytes()).strip() for file in own.path.glob("worktrees/*/HEAD")}
        for name, new in uploaded.items():
            old, ref = branches.get(name), f"refs/heads/{name}"
            if new in (old, previous.get(name)) or (old and own.is_ancestor(new, old) and old != previous.get(name)):
                continue
            is_free = not is_busy and f"ref: {ref}" not in elsewhere
            may_move = not old or (is_free and (old == previous.get(name) or own.is_ancestor(old, new)))
            if may_move and old and not own.is_ancestor(old, new):
                # The upload was rebased, or comes from another computer that lacks these commits.
                own.run("update-ref", f"refs/before-upload/{old}", old)
            if may_move and ref == branch:
                self._move_index(old, new)
            if not may_move or own.ask("update-ref", "-m", "upload", ref, new) is None:
                note("diverged", name)
        # HEAD follows a switch of branches, unless the user has switched or committed here.
        last_branch, last_commit = last_head or (branch, None)
        is_untouched = branch == last_branch and commit in (last_commit, *uploaded.values())
        if (not commit or is_untouched) and not is_busy and own.ask("rev-parse", head[0] or head[1]) == head[1]:
            self._move_index(own.head()[1], head[1])
            own.run(*(["symbolic-ref", "HEAD", head[0]] if head[0] else ["update-ref", "--no-deref", "HEAD", head[1]]))
        elif branch != head[0]:
            note("other_branch", *((ref or "a detached HEAD").removeprefix("refs/heads/") for ref in (branch, head[0])))
        self._record_refs(uploaded, previous)
        # `git commit -a` must not delete the files that were left out of the upload.
        tracked = set(own.run("ls-files", "-z", "--deleted").split("\0"))
        withheld = "".join(f"{path}\0" for path in self.record.get("withheld", []) if path in tracked)
        own.run("update-index", "--skip-worktree", "-z", "--stdin", stdin=withheld)
        if last_head:
            # Each upload has the whole history again.
            own.ask("repack", "-adkq")
        return head

    def _move_index(self, old, new):
        """Retains the staged changes, in a stash if they conflict. The files stay as they are."""
        if not old or self.own.ask("read-tree", "-m", "-i", old, new) is None:
            if stash := old and self.own.ask("stash", "create"):
                self.own.run("stash", "store", "-m", "Staged before an upload", stash)
            self.own.run("read-tree", new)

    def _record_refs(self, uploaded, previous):
        tags = self.own.refs("refs/tags/")
        # A new name may be below a deleted one, so these are separate transactions.
        for lines in (
            [f"delete {TRACKING}{name}\n" for name in previous if name not in uploaded],
            [f"update {TRACKING}{name} {new}\n" for name, new in uploaded.items()],
            [
                f"update refs/tags/{name} {new}\n"
                for name, new in self.source.refs("refs/tags/").items()
                if name not in tags
            ],
        ):
            self.own.run("update-ref", "--stdin", stdin="".join(lines))
