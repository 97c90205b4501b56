"""Gives a session a writable virtual environment on top of its read-only kernels, so that pip works as on any server.

It runs on the session's Python, 3.6 or newer. The environment is in $SUBMARINE_PACKAGES, which outlives the session.
Sessions with other kernels can use it at the same time, so everything that names the kernels is in the container's /tmp.
"""

import hashlib
import os
import shlex
import site
import sys
import sysconfig
import venv
from pathlib import Path

from kernel_build.python_scripts import adopt_scripts

# submarine-bootstrap.sh has this path too.
local = Path("/tmp/submarine-session")


def has_content(file):
    """A full volume leaves empty files."""
    return file.exists() and file.stat().st_size > 0


def main():
    # Packages that were compiled for one interpreter may not work in another.
    interpreter = hashlib.sha256(os.fsencode(os.path.realpath(sys.executable))).hexdigest()[:6]
    root = Path.home() / os.environ.get("SUBMARINE_PACKAGES", ".local/share/submarine/packages/default")
    prefix = root / "python{}.{}-{}".format(*sys.version_info[:2], interpreter)
    (local / "bin").mkdir(parents=True, exist_ok=True)
    if not all(map(has_content, [prefix / "pyvenv.cfg", prefix / "bin/activate", prefix / "bin/python3"])):
        venv.create(str(prefix), system_site_packages=True, symlinks=True)
    # The file sorts last, so that editable packages come before the kernels.
    link = Path(sysconfig.get_path("purelib", "posix_prefix", {"base": str(prefix)}), "~session.pth")
    if not has_content(link):
        link.write_text(
            "import site; site.addsitedir(%r) if __import__('os').path.isdir(%r) else None\n" % ((str(local),) * 2)
        )
    below = [path for path in sys.path if path.endswith(("site-packages", "dist-packages"))]
    (local / "kernels.pth").write_text("".join("import site; site.addsitedir(%r)\n" % path for path in below))
    adopt_scripts(local / "bin", prefix / "bin/python3")
    # Python and R ignore these directories unless they exist when a kernel starts.
    for directory in site.getusersitepackages(), str(root / "R"):
        os.makedirs(directory, exist_ok=True)
    lines = [
        'export VIRTUAL_ENV=%s PATH=%s:"$PATH"'
        % (shlex.quote(str(prefix)), shlex.quote("%s/bin:%s/bin" % (prefix, local))),
        # The cache is on another mount.
        "export UV_LINK_MODE=${UV_LINK_MODE:-copy}",
        "export R_LIBS_USER=${R_LIBS_USER:-%s}" % shlex.quote(str(root / "R")),
    ]
    (local / "activate.sh").write_text("\n".join(lines) + "\n")


main()
