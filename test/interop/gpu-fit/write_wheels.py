"""Writes empty wheels. Usage: write_wheels.py DIRECTORY JSON, with the requirements of each `NAME-VERSION[-TAG]`."""

import json
import os
import sys
import zipfile

os.makedirs(sys.argv[1], exist_ok=True)
for stem, needs in json.loads(sys.argv[2]).items():
    name, version, tag = [*stem.split("-"), "py3"][:3]
    info = "%s-%s.dist-info/" % (name, version)
    with zipfile.ZipFile("%s/%s-%s-%s-none-any.whl" % (sys.argv[1], name, version, tag), "w") as wheel:
        lines = ["Metadata-Version: 2.1", "Name: " + name, "Version: " + version]
        wheel.writestr(info + "METADATA", "\n".join(lines + ["Requires-Dist: " + one for one in needs]) + "\n")
        wheel.writestr(info + "WHEEL", "Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: %s-none-any\n" % tag)
        wheel.writestr(name + ".py", "__version__ = %r\n" % version)
        wheel.writestr(info + "RECORD", "".join(file + ",,\n" for file in [*wheel.namelist(), info + "RECORD"]))
