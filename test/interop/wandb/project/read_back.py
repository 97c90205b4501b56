"""Logs runs to a project with `log PROJECT`, and compares what wandb.Api() returns with `read PROJECT`."""

import math
import sys
import tempfile
from pathlib import Path

import numpy as np
import wandb

mode, project = sys.argv[1:]
version = int(wandb.__version__.split(".")[1])
VALUES = {
    "number": 1e-5,
    "text": "1e-5",
    "yes": True,
    "none": None,
    "int": 3,
    "big": 2**63 - 1,
    "sum": 0.1 + 0.2,
    "list": [1, "a", [2.5, None]],
    "nested": {"a": {"b": 2}, "c": "d"},
    "dot.and/slash": 4,
    "long": '长"\\\n$&' * 3000,
    "nan": math.nan,
    "inf": -math.inf,
}
ROWS: dict = {step: {"loss": 1 / (step + 3), "epoch": step // 10} for step in range(5, 2500, 2)}
for step in range(5, 2500, 100):
    ROWS[step]["val/acc"] = step / 2500
ROWS[2500] = VALUES


def same(found, wanted):
    """Compares types too, since 1 == 1.0 == True."""
    if isinstance(wanted, dict):
        same(sorted(key for key in found if not key.startswith("_")), sorted(wanted))
        for key in wanted:
            same(found[key], wanted[key])
    elif isinstance(wanted, list):
        for pair in zip(found, wanted, strict=True):
            same(*pair)
    else:
        assert repr(found) == repr(wanted), (found, wanted)


def refused(call, *messages):
    try:
        call()
    except Exception as error:
        if not any(message in str(error) for message in messages):
            raise
    else:
        raise AssertionError(f"expected the error: {messages[0]}")


def log():
    about = {"name": "first", "tags": ["x", "y, z"], "group": "g", "job_type": "train", "notes": "n"}
    with wandb.init(project=project, id="a", config=VALUES, **about) as run:
        for step, row in ROWS.items():
            run.log(dict(row), step=step, commit=True)
        run.summary["best"] = "yes"
        Path("my notes.txt").write_text("saved")
        run.save("my notes.txt")
        artifact = wandb.Artifact("net", "model")
        artifact.add_file(__file__)
        run.log_artifact(artifact)
    with wandb.init(project=project, id="b", name="second", config={"number": 0.1}) as run:
        run.log({"loss": 0.5, "image": wandb.Image(np.eye(4), caption="eye")})


def read_runs(api):
    def ids(filters=None, order="+created_at"):
        runs = api.runs(project, filters, order=order, per_page=1)
        assert len(runs) == len(list(runs))
        return "".join(run.id for run in runs)

    assert project in [one.name for one in api.projects(per_page=1)]
    same([ids(), ids(order="-summary_metrics.loss"), ids(order="-config.number.value")], ["ab", "ba", "ba"])
    same(ids({"config.nested.a.b": 2, "config.big": 2**63 - 1, "tags": {"$in": ["y, z"]}}), "a")
    same(ids({"$or": [{"display_name": {"$regex": "^sec"}}, {"config.text": 1e-5}]}), "b")
    run = api.runs(project, {"state": "finished", "group": "g"})[0]
    same([run.name, run.tags, run.job_type, run.notes], ["first", ["x", "y, z"], "train", "n"])
    same(run.user.username, api.default_entity)
    assert run.url.endswith(f"/wandb/{api.default_entity}/{project}/runs/a")
    assert "a" in ids({"created_at": run.created_at})
    # Clients send NaN in a config as null, and the newer ones leave None out of the summary.
    same(run.config, {**VALUES, "nan": None})
    same({"none": None, **run.summary_metrics}, {**ROWS[2405], **ROWS[2499], **VALUES, "best": "yes"})
    refused(lambda: ids({"config.list": {"$size": 3}}), "does not support the filter operator $size")
    refused(lambda: ids(order="-host"), "ordering runs by host")
    refused(lambda: list(api.runs("missing")), "Could not find project")
    refused(lambda: api.run(f"{project}/missing"), "Could not find run")
    for change in (run.update, run.delete, lambda: run.summary.update({"a": 1})):
        # A read-only token is refused earlier, for its scopes.
        refused(change, "changing or deleting runs", "does not allow project:log", "do not have permission")


def read_history(api):
    run = api.run(f"{project}/a")
    rows = list(run.scan_history())
    same(rows, list(ROWS.values()))
    same([row["_step"] for row in rows], list(ROWS))
    assert all(row["_timestamp"] > 1e9 and row["_runtime"] >= 0 for row in rows)
    same(list(run.scan_history(min_step=7, max_step=11, page_size=3)), [ROWS[7], ROWS[9]])
    same([row["loss"] for row in run.scan_history(keys=["loss"])], [row["loss"] for row in rows[:-1]])
    same(list(run.scan_history(keys=["int"])), [{"int": 3}])
    sparse = [row for row in ROWS.values() if "val/acc" in row]
    same(list(run.scan_history(keys=["loss", "epoch", "val/acc"])), sparse)
    same(run.history(keys=["loss", "val/acc"], x_axis="epoch", pandas=False), sparse)
    same(run.history(samples=2, pandas=False), [ROWS[5], VALUES])
    # With keys, the newest client accepts only standard JSON.
    strings = {"nan": "NaN", "inf": "-Infinity"} if version > 19 else {}
    same(run.history(keys=list(VALUES), pandas=False), [{**VALUES, **strings}])
    if version >= 19:
        same(len(api.runs(project).histories(samples=10, keys=["loss"])), 11)


def read_files(api, root):
    run = api.run(f"{project}/a")
    same({file.name: file.size for file in run.files(per_page=2)}["my notes.txt"], 5)
    same(run.file("my notes.txt").download(root).read(), "saved")
    same(wandb.restore("my notes.txt", f"{project}/a", root=root, replace=True).read(), "saved")
    refused(lambda: wandb.restore("missing", f"{project}/a", root=root), "not found")
    refused(lambda: run.file("missing").download(root), "404")
    assert "net:v0" in [artifact.name for artifact in run.logged_artifacts()]
    if version >= 16:
        same(run.metadata["args"], ["log", project])
    other = api.run(f"{project}/b")
    image = other.history(pandas=False)[0]["image"]
    same([image["caption"], image["width"], image["size"]], ["eye", 4, other.file(image["path"]).size])


if mode == "log":
    log()
else:
    read_runs(wandb.Api())
    read_history(wandb.Api())
    with tempfile.TemporaryDirectory() as directory:
        read_files(wandb.Api(), directory)
