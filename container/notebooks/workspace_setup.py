"""Prepares the workspace volume of a session before its editor starts (agent/node/launch/workspace.ts).

The editor starts even if this fails, because the user needs it to repair or clean up the workspace.
"""

from __future__ import annotations

import fcntl
import json
import os
import time
from contextlib import contextmanager, suppress
from pathlib import Path

from previous_files import PreviousFiles, delete_expired, saved_sets
from upload_history import History, read_json
from upload_merge import Merge, is_directory, versions_in

MAX_NOTES = 10
# These kinds sum up many files, so no number of conflicts may hide them.
SUMMARIES, MAX_SUMMARIES = ("deleted", "replaced", "withdrawn", "restorable"), 12
MAX_LIST_CHARACTERS = 250
# A session that is stopping has 30 seconds. One on a lost node may hold its lock on shared storage for longer.
LOCK_SECONDS = 60


class WorkspaceSetup:
    """`setup` is the JSON of SUBMARINE_WORKSPACE, and `session` is the session's ID."""

    def __init__(self, root: Path, setup: dict, session: str) -> None:
        self.root, self.setup, self.session = root, setup, session
        self.private = root / ".submarine"
        self.draft = self.private / "draft"
        self.state = {}
        self.notes = []
        self.previous = PreviousFiles(root, session)
        # The files that the upload has deleted.
        self.deleted = []

    def run(self) -> dict:
        """Returns a MergeReport (contract/notebooks/workspace.ts)."""
        with self._step("the workspace"):
            self._open()
            self._remove_links()
            self._add_earlier_files()
            if self.setup["version"] not in (None, self.state.get("version")):
                self._apply_upload()
        for path, target in self.setup["links"]:
            with self._step(path):
                self._link(path, target)
        notes = [note for note in self.notes if note[0] not in SUMMARIES]
        notes.sort(key=lambda note: (note[0] != "failed", note[0] not in ("diverged", "other_branch")))
        if len(notes) > MAX_NOTES:
            notes[MAX_NOTES:] = [["more", "", str(len(notes) - MAX_NOTES)]]
        notes += [note for note in self.notes if note[0] in SUMMARIES][-MAX_SUMMARIES:]
        return {"notes": [{"kind": kind, "name": name[-300:], "detail": detail[-300:]} for kind, name, detail in notes]}

    def mark_reported(self) -> None:
        """Until this call, the next session repeats the notes."""
        if self.state.get("notes"):
            self._save(reported_by=self.session)

    def _note(self, *words):
        note = [os.fsencode(word).decode(errors="replace") for word in (*words, "")[:3]]
        if note not in self.notes[:1000]:
            self.notes.append(note)
            print("Workspace:", *note, flush=True)

    @contextmanager
    def _step(self, name):
        try:
            yield
        except Exception as error:
            self._note("failed", name, getattr(error, "strerror", None) or str(error))

    def _has_failed(self):
        return any(note[0] == "failed" for note in self.notes)

    def _open(self):
        self.private.mkdir(exist_ok=True)
        # The lock lasts as long as this process, so a quick restart waits for the last saves of the session before it.
        lock = os.open(self.private / "lock", os.O_RDWR | os.O_CREAT, 0o666)
        with suppress(OSError):
            for _ in range(10 * LOCK_SECONDS):
                with suppress(BlockingIOError):
                    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
                    break
                time.sleep(0.1)
        self.draft.unlink(missing_ok=True)
        self.state = read_json(self.private / "workspace.json")
        (self.private / ".gitignore").write_text("*\n")
        if self.state.get("reported_by") in (None, self.session):
            for note in self.state.get("notes", []):
                self._note(*note)
        # The user must have been told of the files before they expire.
        if not self.notes and not self.state.get("is_merging"):
            delete_expired(self.root)

    def _save(self, **changes):
        self.state.update(changes)
        self.draft.unlink(missing_ok=True)
        with self.draft.open("w") as file:
            file.write(json.dumps(self.state))
            file.flush()
            os.fsync(file.fileno())
        self.draft.replace(self.private / "workspace.json")

    def _add_earlier_files(self):
        earlier = Path(self.setup["earlier"])
        if earlier.is_dir() and not self.state.get("has_earlier_files"):
            Merge(earlier, self.root, self.draft, self._note, self.previous.add).run({})
            self._save(has_earlier_files=not self._has_failed())

    def _base(self, upload):
        """The first merge leaves out the files that only the earlier session has changed."""
        changes = self.setup.get("changes")
        if "files" in self.state or not changes:
            return self.state.get("files", {})
        settled = {path for path, how in changes if how == "deleted" or os.path.lexists(self.root / path)}
        return {path: version for path, version in versions_in(upload).items() if path in settled}

    def _apply_upload(self):
        upload, head = Path(self.setup["upload"]), self.state.get("head")
        history = History(upload, self.root, self.setup["directory"], self.draft)
        was_interrupted, superseded = self.state.get("is_merging", False), None
        # A session that was interrupted has not reported the files that it saved.
        unreported = [name for name in self.state.get("unreported", []) if name != self.session] + [self.session]
        self._save(is_merging=True, version=None, unreported=unreported)
        if history.source.path.is_dir():
            with self._step("the git history"):
                superseded = history.add_objects(was_interrupted)
        files = self._merge_files(upload, superseded or ())
        for name in unreported:
            self._note_saved(PreviousFiles(self.root, name))
        if superseded is not None:
            with self._step("the git history"):
                head = history.move_branches(head, self._note)
        version = None if self._has_failed() else self.setup["version"]
        notes = [note for note in self.notes if note[0] != "failed"]
        self._save(
            is_merging=False, version=version, files=files, head=head, notes=notes, reported_by=None, unreported=[]
        )

    def _merge_files(self, upload, superseded):
        """Returns the base of the next merge."""
        excluded = read_json(upload / ".submarine/excluded.json")
        merge = Merge(upload, self.root, self.draft, self._note, self.previous.add)
        files = merge.run(self._base(upload), superseded, excluded.get("paths", ()))
        self.deleted = merge.deleted
        if digests := set(excluded.get("withdrawn", ())):
            with self._step("the saved files"):
                withdrawn = {path for one in saved_sets(self.root) for path in one.withdraw(digests)}
                self._note_list("withdrawn", sorted(withdrawn))
        return files

    def _note_saved(self, saved):
        paths = saved.paths()
        replaced = {path for path in paths if os.path.lexists(self.root / path) and not is_directory(self.root / path)}
        self._note_list("deleted", [path for path in paths if path not in replaced])
        self._note_list("replaced", sorted(replaced))
        if paths:
            self._note("restorable", saved.name)

    def _note_list(self, kind, paths):
        """Adds a note with the first paths, and with the number of the others."""
        shown = paths[:1]
        while len(shown) < len(paths) and len(", ".join(paths[: len(shown) + 1])) <= MAX_LIST_CHARACTERS:
            shown.append(paths[len(shown)])
        if paths:
            self._note(kind, ", ".join(shown), str(len(paths) - len(shown) or ""))

    def _link(self, path, target):
        """Shows a mount at its path. The files that a real mount would hide get another name meanwhile."""
        file, aside = self.root / path, f"{path}.unmounted"
        while os.path.lexists(self.root / aside):
            aside += "~"
        self._save(links=[*self.state.get("links", []), [path, target, aside]])
        file.parent.mkdir(parents=True, exist_ok=True)
        if is_directory(file) and not any(file.iterdir()):
            file.rmdir()
        elif not file.is_symlink() and file.is_file() and not file.stat().st_size:
            file.unlink()
        elif os.path.lexists(file):
            file.rename(self.root / aside)
            self._note("covered", path, aside)
        file.symlink_to(target)

    def _remove_links(self):
        for path, target, aside in self.state.get("links", []):
            file = self.root / path
            if file.is_symlink() and os.readlink(file) == target:
                file.unlink()
            if os.path.lexists(self.root / aside) and not os.path.lexists(file):
                (self.root / aside).rename(file)
        if self.state.get("links"):
            self._save(links=[])
