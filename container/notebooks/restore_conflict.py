"""Merges a conflict copy into a volume (agent/kinds/notebook/restore.ts). It runs in the session, as its user.

Arguments: the volume's mount point, and the name of a directory in it. Stdin is the copy as a tar file.
Of two versions of a file, the newer one keeps the name, and the other moves to that directory. Nothing is deleted.
"""

import filecmp
import json
import os
import shutil
import sys
import tarfile
import tempfile
from pathlib import Path


def is_same(a, b):
    if a.is_symlink() or b.is_symlink():
        return a.is_symlink() and b.is_symlink() and os.readlink(a) == os.readlink(b)
    filecmp.clear_cache()
    return filecmp.cmp(a, b, shallow=False)


def set_aside(file, target):
    """Returns whether this version was not there yet."""
    target.parent.mkdir(parents=True, exist_ok=True)
    while os.path.lexists(target):
        if is_same(file, target):
            return False
        target = target.with_name(f"{target.name}~")
    file.rename(target)
    return True


def merge(archive, root, aside, draft):
    counts = {"restored": 0, "set_aside": 0}
    for member in archive:
        target = root / member.name
        # A file or a symlink may have taken the place of a directory.
        has_place = target.parent.is_dir() and target.parent.resolve() == target.parent
        if member.isdir():
            if has_place and not os.path.lexists(target):
                target.mkdir(member.mode | 0o700)
            continue
        draft.unlink(missing_ok=True)
        if member.issym():
            draft.symlink_to(member.linkname)
        else:
            with draft.open("wb") as file:
                shutil.copyfileobj(archive.extractfile(member), file)
            draft.chmod(member.mode)
        os.utime(draft, (member.mtime, member.mtime), follow_symlinks=False)
        if has_place and os.path.lexists(target):
            if is_same(draft, target):
                continue
            has_place = not target.is_dir() and target.lstat().st_mtime < member.mtime
            if has_place:
                counts["set_aside"] += set_aside(target, aside / member.name)
        if has_place:
            draft.replace(target)
            counts["restored"] += 1
        else:
            counts["set_aside"] += set_aside(draft, aside / member.name)
    return counts


def main(mount_point, name):
    root = Path(mount_point).expanduser().resolve()
    with tempfile.TemporaryDirectory(prefix=".restore-", dir=root) as scratch:
        with tarfile.open(fileobj=sys.stdin.buffer, mode="r|") as archive:
            counts = merge(archive, root, root / name, Path(scratch, "draft"))
    # The sender must not write to a closed pipe.
    sys.stdin.buffer.read()
    print(json.dumps(counts))


if __name__ == "__main__":
    try:
        main(*sys.argv[1:])
    except (OSError, tarfile.TarError) as error:
        sys.exit(str(error))
