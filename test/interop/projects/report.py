"""Prints the Python version and the installed packages as one line of JSON."""

import json
import re
import sys
from importlib.metadata import distributions
from pathlib import Path

# Whether an environment has these depends on who created it, and not on the project.
INSTALLERS = {"pip", "setuptools", "wheel"}

found = {(re.sub(r"[-_.]+", "-", one.metadata["Name"]).lower(), one.version) for one in distributions()}
report = {
    "python": "%d.%d" % sys.version_info[:2],
    "packages": sorted(f"{name}=={version}" for name, version in found if name not in INSTALLERS),
    "conda": sorted(record.stem for record in Path(sys.prefix).glob("conda-meta/*.json")),
}
print(json.dumps(report))
