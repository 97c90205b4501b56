"""Names the ignored paths of an upload that a run may need. The rules are those of contract/workload/ignored-data.ts."""

from __future__ import annotations

import re

from ._client import Json
from ._errors import warn

_CLUTTER_DIRECTORY = re.compile(
    r"build|_build|dist|sdist|target|(develop-)?eggs|wheels|htmlcov|site|cmake-build-.*|bazel-.*|__pypackages__"
    r"|pip-wheel-metadata|.*\.(egg|dist)-info|.*\.egg|venv.*|wandb|mlruns|logs?|te?mp|__MACOSX"
)
_CLUTTER_FILE = re.compile(
    r"\.(py[cod]|so|o|a|dll|dylib|class|egg|whl|log|pid|sw[a-p]|bak|orig|tmp|iml|code-workspace)$|~$"
    r"|^(Thumbs\.db|[Dd]esktop\.ini|MANIFEST|(nohup|slurm-.*)\.out|coverage\.xml|tags|_version\.py)$"
)
_HIDDEN_DATA = re.compile(r"\.(data|datasets?|models?|checkpoints?|weights)")
_LIKELY_INPUT = re.compile(r"data|input|\.(csv|tsv|jsonl|parquet|np[yz])$", re.IGNORECASE)
_MAX_NAMED = 4


def _is_clutter(path: str) -> bool:
    *directories, file = names = path.split("/")
    if any(name.startswith(".") and not _HIDDEN_DATA.fullmatch(name) for name in names) or _CLUTTER_FILE.search(file):
        return True
    for name in directories:
        if name in ("data", "dataset", "datasets"):
            return False
        if _CLUTTER_DIRECTORY.fullmatch(name):
            return True
    return False


def warn_of_ignored_data(skipped: list[Json]) -> None:
    """Prints one line, unless only clutter is ignored. `skipped` has the entries of .submarine/skipped.json."""
    ignored = [one for one in skipped if one["why"] == "ignored"]
    paths = [one["path"] for one in ignored if one.get("isPackage") or not _is_clutter(one["path"])]
    paths.sort(key=lambda path: (not _LIKELY_INPUT.search(path), path[:-1].count("/"), path))
    if paths:
        more = f" and {len(paths) - _MAX_NAMED} more" if len(paths) > _MAX_NAMED else ""
        rule = "!/" + re.sub(r"[*?[\]\\]", r"\\\g<0>", paths[0]) + "**" * paths[0].endswith("/")
        warn(
            f"Not uploaded (ignored): {', '.join(paths[:_MAX_NAMED])}{more}. "
            f'If needed, add a line such as "{rule}" to .submarineignore.'
        )
