"""Keeps PyTorch and its companions, the packages that are compiled against it, a matching set."""

import contextlib
import datetime
import re
from pathlib import Path
from typing import Any, Callable

from build_plan import is_conda, prefix
from installers import UvPip
from resolutions import UNDATED, NoAnswer, look_up
from site_packages import Package
from tool_output import NETWORK_ERROR, Failure, run, say

COMPANIONS = ["torchvision", "torchaudio", "torchtext", "torchcodec", "xformers", "torch-scatter", "torch-sparse"]
# Code that was written for an image with PyTorch often lists none of these.
USUAL = ["torch", "numpy", "torchvision", "torchaudio"]


class TorchSet:
    def __init__(self, image: "dict[str, Package]", provided: "dict[str, Package]", earlier: "dict[str, Any]") -> None:
        """`provided` has those packages of `image` that the build may reuse. This class removes the unfit ones."""
        self.image, self.provided = image if "torch" in image else {}, provided
        # Whether a companion loads, by `_pairs`. Importing PyTorch takes seconds, and installing it again minutes.
        self.verdicts = earlier.get("torch", {}).get("verdicts", {})
        self.limits, self.cause = {}, ""
        # The requirements and constraints that the installer gets in addition to the code's.
        self.preferences = [], []

    def record(self) -> "dict[str, Any]":
        return {"verdicts": self.verdicts, "cause": self.cause, "preferences": self.preferences}

    def restore(self, installer: Any, earlier: "dict[str, Any]") -> None:
        """Repeats the decisions of an earlier build with the same requirements."""
        record = earlier.get("torch", self.record())
        installer.added, installer.preferred = self.preferences = record["preferences"]
        if record["cause"]:
            self._replace(record["cause"])

    def resolve(self, installer: UvPip, resolve: "Callable[[], dict[str, str]]") -> "dict[str, str]":
        """Sets the installer's preferences, and returns the result of `resolve` with them. Raises Failure."""
        while True:
            wanted = self._resolve_once(installer, resolve)
            if "torch" in wanted and "torch" in self.provided and not is_conda:
                self._replace("does not suit the requirements")
            elif not self._adjust(wanted):
                self.preferences = installer.added, installer.preferred
                return wanted

    def _resolve_once(self, installer, resolve):
        added, limits, same = [], list(filter(None, self.limits.values())), []
        if "torch" in self.provided:
            # The newest torchvision, for one, would otherwise replace the image's PyTorch.
            same = ["torch==" + self.provided["torch"].version]
        elif not is_conda:
            # The image's companions stay visible below a replaced PyTorch. The last two have no wheels on PyPI.
            added = [name for name in (["torch"] + COMPANIONS[:-2] if self.cause else USUAL) if name in self.image]
            same = ["torch==" + self.image["torch"].version.split("+")[0]] if self.cause else []
        usual = [name for name in added if name in USUAL]
        attempts = [(added, limits + same), (added, limits), (added, same), (usual, limits), (usual[:-1], limits)]
        for at, attempt in enumerate(attempts):
            if any(attempt) and attempt not in attempts[:at]:
                installer.added, installer.preferred = attempt
                try:
                    return resolve()
                except Failure as failure:
                    if failure.find(NETWORK_ERROR):
                        raise
        installer.added, installer.preferred = [], []
        try:
            return resolve()
        except Failure:
            # The preferences are not the cause, and pip may take over.
            installer.added, installer.preferred = usual, same
            raise

    def _replace(self, cause):
        self.cause, self.limits = cause, {}
        for name in ["torch"] + COMPANIONS:
            self.provided.pop(name, None)

    def _pairs(self, wanted):
        """Returns a key for each companion, unless both it and PyTorch are the image's."""
        visible = self.image if self.cause else self.provided
        pin = lambda name: wanted.get(name) or (name in visible and str(visible[name].info))
        names = [name for name in COMPANIONS if pin(name) and pin("torch") and {name, "torch"} & set(wanted)]
        return {name: "%s %s" % (pin("torch"), pin(name)) for name in names}

    def _unfit(self, wanted):
        return [name for name, pair in self._pairs(wanted).items() if self.verdicts.get(pair) is False]

    def _adjust(self, wanted):
        """Tries the companions of PyTorch's own time, and then another PyTorch. Returns whether anything changed."""
        unfit = [name for name in self._unfit(wanted) if name in wanted]
        untried = [name for name in unfit if name not in self.limits]
        for name in untried:
            self.limits[name] = contemporary(name, wanted.get("torch") or "torch==" + self.image["torch"].version)
        if unfit and not untried and "torch" in self.provided and not is_conda:
            self._replace("cannot load " + ", ".join(unfit))
            return True
        return bool(untried)

    def finds_mismatch(self, wanted: "dict[str, str]", own: "dict[str, Package]") -> bool:
        """Loads the installed companions that have no verdict yet. Returns whether one failed."""
        pairs = {name: pair for name, pair in self._pairs(wanted).items() if pair not in self.verdicts}
        is_pinned = lambda name: re.search(r"(?m)^Requires-Dist: torch[ (]*==", own[name].metadata)
        names = [name for name in pairs if not ("torch" in own and name in own and is_pinned(name))]
        if not names:
            return False
        say("Checking that PyTorch can load " + ", ".join(names))
        try:
            output = run([prefix / "bin/python3", "-IB", Path(__file__).with_name("torch_check.py")] + names, True)
        except Failure as failure:
            output = failure.output
            say("The check did not finish. " + failure.summary())
        unfit = re.findall(r"(?m)^Does not load: (.*)", output)
        self.verdicts.update({pairs[name]: name not in unfit for name in names})
        return bool(unfit)

    def warnings(self, wanted: "dict[str, str]", own: "dict[str, Package]") -> "list[str]":
        found = ["%s does not load with this PyTorch. Pin versions that match." % name for name in self._unfit(wanted)]
        if not self.image or "torch" in self.provided or is_conda:
            return found
        text = "PyTorch %s of the image or environment %s." % (self.image["torch"].version, self.cause or "is not used")
        installed = ["%s %s" % (name, own[name].version) for name in ["torch"] + COMPANIONS if name in own]
        absent = [name for name in USUAL if name in self.image and name not in own and name not in self.provided]
        text += " Installed %s." % ", ".join(installed) if installed else ""
        text += " Could not install %s. To see why, add --with %s." % (", ".join(absent), absent[0]) if absent else ""
        return [text] + found


def contemporary(name: str, torch_pin: str) -> "str | None":
    """Returns a constraint that excludes a companion's releases for later PyTorch versions. Not all declare theirs."""
    with contextlib.suppress(NoAnswer, KeyError, ValueError):
        released = look_up([torch_pin.split("+")[0]], UNDATED)["torch"].uploaded
        limit = datetime.datetime.strptime(released[:10], "%Y-%m-%d") + datetime.timedelta(days=14)
        return "%s<=%s" % (name, look_up([name], "--exclude-newer=%s" % limit.date())[name].version.split("+")[0])
    return None
