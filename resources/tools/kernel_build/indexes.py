"""Decides where packages come from. The cluster's mirror replaces PyPI, but never an index that the project or image names."""

import configparser
import json
import os
import re
import sys

from build_plan import main_file, pack, project, read, work, write
from site_packages import normalize

# These hold only public packages, so the best version of any of them is safe to take, as pip does.
PUBLIC_INDEX = r"https://(download\.pytorch\.org|pypi\.nvidia\.com|pypi\.org|pypi\.python\.org)(/|$)"


def pip_setting(name):
    """Returns the words of a setting of the image's pip, which uv does not read."""
    settings = configparser.RawConfigParser(strict=False)
    settings.read(["/etc/xdg/pip/pip.conf", "/etc/pip.conf", sys.base_prefix + "/pip.conf"])
    value = os.environ.get("PIP_" + name.upper().replace("-", "_"), settings.get("global", name, fallback=""))
    # NVIDIA's images name an index that no longer exists. Pip would only warn about it.
    return [word for word in value.split() if "pypi.ngc.nvidia.com" not in word]


def find_mirror():
    if pack:
        return "file://%s/wheels" % pack
    own = [line for line in project["indexes"] if re.match("-i|--index-url|--no-index", line)]
    if any("//pypi.org/" not in line for line in own):
        return None
    candidates = pip_setting("index-url") + os.environ.get("KERNEL_INDEX", "").split()
    return next((url for url in candidates if "//pypi.org/" not in url), None)


mirror = find_mirror()


def configure():
    """Passes the mirror to pip and uv. For uv it is a user's setting, so the project's own settings come first."""
    os.environ["XDG_CONFIG_HOME"] = str(work / "config")
    if not mirror:
        return
    url, is_flat = json.dumps(mirror), mirror.startswith("file:")
    index = '[[index]]\nurl = %s\ndefault = true\nformat = "%s"\n' % (url, "flat" if is_flat else "simple")
    write(work / "config/uv/uv.toml", "no-index = true\nfind-links = [%s]\n" % url if pack else index)
    os.environ.update({"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": mirror} if is_flat else {"PIP_INDEX_URL": mirror})
    if mirror.startswith("http:"):
        os.environ["PIP_TRUSTED_HOST"] = mirror.split("/")[2]


def pip_options():
    """Returns the options that make `uv pip install` search where pip would."""
    names = ["constraint"] if pack else ["constraint", "extra-index-url", "find-links", "trusted-host"]
    options = ["--%s=%s" % (name, word) for name in names for word in pip_setting(name) if word != mirror]
    urls = [line for line in project["indexes"] + options if re.match("-i|--(extra-)?index-url", line)]
    if urls and main_file.suffix != ".toml" and all(re.search(PUBLIC_INDEX, line) for line in urls):
        options.append("--index-strategy=unsafe-best-match")
    return options


def mirrored_requirements(wanted):
    """Returns the wanted packages that the lock takes from PyPI, with the lock's hashes, as lines of a requirements file."""
    lines = []
    for entry in re.split(r"^\[\[packages?\]\]", read(main_file), flags=re.M)[1:]:
        fields = dict(reversed(re.findall(r"""^(name|version) = ["'](.*)["']""", entry, re.M)))
        name = normalize(fields["name"])
        is_public = "[package.source]" not in entry if project["tool"] == "poetry" else "//files.pythonhosted.org/" in entry
        if is_public and wanted.get(name) == "%s==%s" % (name, fields.get("version")):
            hashes = re.findall(r"sha256\W+([0-9a-f]{64})", entry)
            lines.append(wanted[name] + "".join(" --hash=sha256:" + digest for digest in hashes))
    return lines
