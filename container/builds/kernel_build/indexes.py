"""Decides where packages come from. A mirror replaces PyPI, but never an index that the project or image names."""

import configparser
import json
import os
import re
import sys

import corrected_metadata
from build_plan import as_of, definition, main_file, pack, project, read, work, write
from site_packages import normalize

# These hold only public packages, so the best version of any of them is safe to take, as pip does.
PUBLIC_INDEX = r"https://(download\.pytorch\.org|pypi\.nvidia\.com|pypi\.org|pypi\.python\.org)(?![\w.:@-])"
CLUSTER_INDEX = os.environ.get("SUBMARINE_MIRROR", "") + "/pypi/simple/"


def pip_setting(name: str) -> "list[str]":
    """Returns the words of a setting of the image's pip, which uv does not read."""
    settings = configparser.RawConfigParser(strict=False)
    settings.read(["/etc/xdg/pip/pip.conf", "/etc/pip.conf", sys.base_prefix + "/pip.conf"])
    value = os.environ.get("PIP_" + name.upper().replace("-", "_"), settings.get("global", name, fallback=""))
    # NVIDIA's images name an index that no longer exists. Pip would only warn about it.
    return [word for word in value.split() if "pypi.ngc.nvidia.com" not in word]


def find_mirror() -> "str | None":
    if pack:
        return "file://%s/wheels" % pack
    own = [line for line in project["indexes"] if re.match("-i|--index-url|--no-index", line)]
    is_offline = "SUBMARINE_MIRROR" in os.environ
    if any("//pypi.org/" not in line and not (is_offline and re.search(PUBLIC_INDEX, line)) for line in own):
        return None
    candidates = pip_setting("index-url") + os.environ.get("KERNEL_INDEX", "").split()
    candidates += [CLUSTER_INDEX] if is_offline else []
    return next((url for url in candidates if "//pypi.org/" not in url), None)


mirror = find_mirror()
is_cluster_mirror = mirror == CLUSTER_INDEX


def is_replaced(line: str) -> bool:
    """Returns whether a line names a public index, for which the cluster's mirror stands in."""
    return is_cluster_mirror and bool(
        re.match(r"""\s*(-i|--(extra-)?index-url|-f|--find-links)[ ="']*""" + PUBLIC_INDEX, line)
    )


def configure() -> None:
    """Passes the mirror to pip and uv. For uv it is a user's setting, so the project's own settings come first."""
    os.environ["XDG_CONFIG_HOME"] = str(work / "config")
    settings = work / "config/uv/uv.toml"
    write(settings, corrected_metadata.uv_settings())
    if not mirror:
        return
    url, is_flat = json.dumps(mirror), mirror.startswith("file:")
    index = '[[index]]\nurl = %s\ndefault = true\nformat = "%s"\n' % (url, "flat" if is_flat else "simple")
    # The agent has made the cluster's mirror uv's proxy for PyPI.
    if not is_cluster_mirror:
        write(settings, ("no-index = true\nfind-links = [%s]\n" % url if pack else index) + read(settings))
    os.environ.update({"PIP_NO_INDEX": "1", "PIP_FIND_LINKS": mirror} if is_flat else {"PIP_INDEX_URL": mirror})
    if mirror.startswith("http:"):
        os.environ["PIP_TRUSTED_HOST"] = mirror.split("/")[2].split("@")[-1]


def pip_options() -> "list[str]":
    """Returns the options that make `uv pip install` search where pip would."""
    names = ["constraint"] if pack else ["constraint", "extra-index-url", "find-links", "trusted-host"]
    options = ["--%s=%s" % (name, word) for name in names for word in pip_setting(name) if word != mirror]
    options = [option for option in options if not is_replaced(option)]
    urls = [line for line in project["indexes"] + options if re.match("-i|--(extra-)?index-url", line)]
    if urls and main_file.suffix != ".toml" and all(re.search(PUBLIC_INDEX, line) for line in urls):
        options.append("--index-strategy=unsafe-best-match")
    # A pin such as torch==1.12.1+cu113 needs no date, and its index may have none.
    exact = re.findall(r"\b([\w.-]{1,100}) *===? *[\w.]+\+\w", definition()) if as_of else []
    return options + ["--exclude-newer-package=%s=false" % name for name in exact]


def mirrored_requirements(wanted: "dict[str, str]") -> "list[str]":
    """Returns the wanted packages that the lock takes from PyPI, with the lock's hashes, as lines of a requirements file."""
    lines = []
    for entry in re.split(r"^\[\[packages?\]\]", read(main_file), flags=re.M)[1:]:
        fields = dict(reversed(re.findall(r"""^(name|version) = ["'](.*)["']""", entry, re.M)))
        name = normalize(fields["name"])
        is_public = (
            "[package.source]" not in entry if project["tool"] == "poetry" else "//files.pythonhosted.org/" in entry
        )
        is_public = is_public or (
            is_cluster_mirror and re.search(r"(?m)^(source = . registry|index|url) = ." + PUBLIC_INDEX, entry)
        )
        if is_public and wanted.get(name) == "%s==%s" % (name, fields.get("version")):
            hashes = re.findall(r"sha256\W+([0-9a-f]{64})", entry)
            lines.append(wanted[name] + "".join(" --hash=sha256:" + digest for digest in hashes))
    return lines
