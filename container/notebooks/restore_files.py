"""Usage: restore-files [ID [PATH...]]

Brings back the files that an upload has deleted or replaced in this workspace, or only those at or below each PATH.
A file that you have changed since then keeps its name. Without an ID, lists the files that can be restored.
"""

from __future__ import annotations

import os
import sys
import time
from pathlib import Path

from previous_files import PreviousFiles, saved_sets
from upload_history import read_json
from upload_merge import Merge, version_of


def show(root):
    for one in saved_sets(root):
        print(f"{one.name} ({time.strftime('%Y-%m-%d %H:%M %Z', time.localtime(one.saved_at()))}):")
        for path in one.paths():
            print(f"  {path}")
    if not saved_sets(root):
        print("No upload has deleted or replaced a file in the last 7 days.")


def select(saved, wanted):
    """Returns the saved paths at or below those in `wanted`. Exits if one of them matches nothing."""
    paths, selected = saved.paths(), set()
    for one in wanted or ["."]:
        matches = [path for path in paths if (saved.root / path).is_relative_to(saved.root / one)]
        if not matches:
            sys.exit(f"error: {saved.name} has no file {one}. To list its files, run restore-files without arguments.")
        selected.update(matches)
    return sorted(selected)


def replaceable(root, paths):
    """Returns the current versions that came from an upload or from a restore, and so are not the user's edits."""
    uploaded = read_json(root / ".submarine/workspace.json").get("files", {})
    directories = [one.directory for one in saved_sets(root)]
    current = {path: version_of(root / path) for path in paths}
    return {
        path: version
        for path, version in current.items()
        if version == uploaded.get(path) or any(version == version_of(one / path) for one in directories)
    }


def restore(root, name, wanted):
    saved = next((one for one in saved_sets(root) if one.name == name), None)
    if not saved:
        sys.exit(
            f"error: This workspace has no saved files for {name}. They are deleted after 7 days. "
            "To list the others, run restore-files without arguments."
        )
    paths = select(saved, wanted)
    problems = {}

    def note(kind, path, detail=""):
        if kind in ("conflict", "failed"):
            problems[path] = (kind, detail)

    displaced = PreviousFiles(root, f"restore-{os.urandom(4).hex()}")
    draft = root / f".submarine/draft-{displaced.name}"
    Merge(saved.directory, root, draft, note, displaced.add, tag="restored").update(paths, replaceable(root, paths))
    for path in sorted({*paths, *problems}):
        kind, detail = problems.get(path, ("", ""))
        if kind == "failed":
            print(f"error: Failed to restore {path}: {detail}.", file=sys.stderr)
        else:
            print(f"Restored {path}" + (f" as {detail}, because its name is in use" if kind else ""))
    if displaced.paths():
        print(f"To get the replaced versions back within 7 days, run restore-files {displaced.name}")
    if any(kind == "failed" for kind, _ in problems.values()):
        sys.exit(1)


def main(workspace, name=None, *wanted):
    # A file name need not be valid UTF-8.
    sys.stdout = open(1, "w", buffering=1, errors="backslashreplace", closefd=False)
    if name in ("-h", "--help"):
        print(__doc__)
    elif name:
        restore(Path(workspace), name, wanted)
    else:
        show(Path(workspace))


if __name__ == "__main__":
    main(*sys.argv[1:])
