"""Turns the conda packages of an earlier build into those that a new environment would get.

Usage: conda_update.py MICROMAMBA OPTION...

If it fails, build-kernel.sh starts with an empty directory.
"""

import json
import os
import subprocess
import sys

from build_plan import conda_definition, earlier_build, prefix, read, work, write
from site_packages import delete, packages_in, site_of, uninstall, with_overlapping


def solve(micromamba, options):
    """Returns packages by name, in the order of installation. `micromamba update` would leave unneeded ones behind."""
    print("Resolving conda packages", flush=True)
    command = [micromamba, "create", "--dry-run", "--json", "--prefix", str(work / "solved")] + options
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    if result.returncode:
        sys.exit(1)
    return {package["name"]: package for package in json.loads(result.stdout.decode())["actions"]["LINK"]}


def main(micromamba, *options):
    earlier = earlier_build()
    records = {file: json.loads(read(file)) for file in prefix.glob("conda-meta/*.json")}
    installed = {record["name"]: record for record in records.values()}
    files = {
        record["name"]: {str(file), *("%s/%s" % (prefix, path) for path in record["files"])}
        for file, record in records.items()
    }
    wanted = installed if earlier.get("conda") == conda_definition else solve(micromamba, list(options))
    stale = {name for name, record in installed.items() if wanted.get(name, {}).get("url") != record["url"]}
    # Pip may have replaced a conda package. That one comes back, because the pip packages are chosen again.
    from_pip = {name: one for name, one in packages_in(site_of(prefix)).items() if name in earlier.get("packages", {})}
    replaced = set(earlier.get("replaced", []))
    stale |= {
        name for name in installed if any(file in replaced or os.path.dirname(file) in replaced for file in files[name])
    }
    stale = with_overlapping(stale, files)
    if "python" in stale or not earlier:
        sys.exit(1)
    missing = [package for name, package in wanted.items() if name in stale or name not in installed]
    gone = set().union(*(files[name] for name in stale))
    returning = {package["name"] for package in missing}
    clashing = {name for name, one in from_pip.items() if name in returning or not gone.isdisjoint(one.files())}
    for name in uninstall(clashing, from_pip):
        del earlier["packages"][name]
    write(prefix / ".submarine/build.json", json.dumps(earlier))
    delete(gone)
    print("Reusing %d conda packages" % (len(installed) - len(stale)), flush=True)
    if not missing:
        return
    write(prefix / "conda-meta/history", "")
    urls = write(work / "explicit.txt", "@EXPLICIT\n" + "".join("%(url)s#%(md5)s\n" % package for package in missing))
    command = [micromamba, "install", "--yes", "--no-rc", "--prefix", str(prefix), "--file", urls]
    result = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    sys.stdout.buffer.write(result.stdout)
    # A new package has overwritten the files of another, or its script could not change one.
    if result.returncode or b"already present" in result.stdout or b"Permission denied" in result.stdout:
        sys.exit(1)


main(*sys.argv[1:])
