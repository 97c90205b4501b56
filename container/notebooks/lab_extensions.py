"""Chooses the front-end extensions of a session: those of the user's packages, and those that came with JupyterLab.

JupyterLab serves no page if one extension has a malformed file, so it gets a directory with links to the usable ones.
"""

from __future__ import annotations

import functools
import json
import os
import shutil
import sys
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from jsonschema import Draft7Validator

from kernelspecs import task_prefixes

COLLABORATION = ("@jupyter/collaboration-extension", "@jupyter/docprovider-extension")
# These must match the server, so a user's copy is never used. The last one links to a page that sessions do not have.
RESERVED = (*COLLABORATION, "@jupyter-server/resource-usage", "@jupyter-notebook/lab-extension")


def extensions_in(prefix: str | Path) -> dict[str, Path]:
    """Returns the directories of the prebuilt extensions in an installation, by name."""
    root = Path(prefix, "share/jupyter/labextensions")
    files = [*root.glob("[!@]*/package.json"), *root.glob("@*/*/package.json")]
    found = {str(file.parent.relative_to(root)): file.parent for file in files if os.access(file, os.R_OK)}
    return {name: directory for name, directory in found.items() if not name.endswith("jupyter-server-nbmodel")}


def read_json(file: Path) -> Any:
    """As in JupyterLab, a byte order mark is an error."""
    return json.loads(file.read_text("utf-8"))


def needs_server(prefix: Path, package: dict[str, Any]) -> bool:
    """Whether an extension's package also has a server extension, which JupyterLab's own Python lacks."""
    module = (
        package["jupyterlab"].get("discovery", {}).get("server", {}).get("base", {}).get("name", "").replace("-", "_")
    )
    configs = Path(prefix, "etc/jupyter/jupyter_server_config.d").glob("*.json")
    return bool(module) and any(f'"{module}"' in file.read_text() for file in configs) and not find_spec(module)


@functools.cache
def fault_of(prefix: Path, name: str, directory: Path, _installed_at: int) -> str | None:
    """Returns why JupyterLab cannot use an extension, or None."""
    try:
        package = read_json(directory / "package.json")
        if (
            package["name"] != name
            or not package["version"]
            or not isinstance(package.get("repository", {}), (dict, str))
        ):
            return "its package.json has a wrong name, version or repository"
        (directory / package["jupyterlab"]["_build"]["load"]).stat()
        if not all(isinstance(one, str) for one in package["jupyterlab"].get("disabledExtensions") or []):
            return "its package.json has a wrong disabledExtensions"
        for file in directory.glob("install.json"):
            read_json(file)
        for file in directory.glob("schemas/**/*.json"):
            Draft7Validator.check_schema(read_json(file))
        if needs_server(prefix, package):
            return "it needs a server extension, which only an admin can add to the JupyterLab environment"
    except Exception as error:
        return f"it has a missing or malformed file ({type(error).__name__}: {str(error).splitlines()[0]})"
    return None


class LabExtensions:
    def __init__(self, directory: Path, is_shared: bool, notices: dict[str, Any]) -> None:
        self.directory = directory
        self.notices = notices
        self.bundled = {
            name: at for name, at in extensions_in(sys.prefix).items() if is_shared or name not in COLLABORATION
        }
        # The user's extensions that are linked, each with the key of its installed version.
        self.of_user = {}
        self.faults_in_browser = {}
        own = directory / "submarine-session"
        own.mkdir(parents=True)
        shutil.copytree(Path(__file__).with_name("session-page"), own / "scripts")
        build = {"load": "scripts/jupyterlab.js", "extension": "./extension"}
        (own / "package.json").write_text(
            json.dumps({"name": own.name, "version": "1.0.0", "jupyterlab": {"_build": build}})
        )

    def refresh(self) -> None:
        """Links the extensions that are installed now, and adds a notice for each one that is left out."""
        chosen, self.of_user, seen = dict(self.bundled), {}, {*RESERVED, "submarine-session"}
        self.notices.update({key: None for key in self.notices if key.startswith("extension ")})
        for prefix in task_prefixes():
            for name, directory in extensions_in(prefix).items():
                if name in seen or directory == self.bundled.get(name):
                    continue
                seen.add(name)
                key = (name, directory, directory.stat().st_ctime_ns)
                if fault := self.faults_in_browser.get(key) or fault_of(prefix, *key):
                    self._tell(name, fault)
                else:
                    chosen[name], self.of_user[name] = directory, key
        self._link(chosen)

    def report(self, faults: dict[str, object]) -> None:
        """Records why extensions failed in the browser, by name. They are left out until they are installed again."""
        for name in self.of_user.keys() & faults.keys():
            self.faults_in_browser[self.of_user[name]] = fault = str(faults[name])[:200]
            self._tell(name, fault)

    def _tell(self, name, fault):
        self.notices[f"extension {name}"] = f"The JupyterLab extension {name} is turned off, because {fault}."

    def _link(self, chosen):
        # Another tab may be loading, so links that are right stay.
        for link in [*self.directory.glob("[!@]*"), *self.directory.glob("@*/*")]:
            if link.is_symlink() and chosen.get(str(link.relative_to(self.directory))) != link.readlink():
                link.unlink()
        for name, target in chosen.items():
            link = self.directory / name
            if not link.is_symlink():
                link.parent.mkdir(exist_ok=True)
                link.symlink_to(target)
