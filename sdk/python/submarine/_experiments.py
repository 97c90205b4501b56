"""Environments and experiments, as in the SDK section of Apache Submarine's design (experiment-implementation.md)."""

from __future__ import annotations

import math
import os
import sys
import time
from functools import partial
from pathlib import Path
from typing import Any, Iterator, Literal, Mapping, Sequence

from ._client import Client, Json, default_client
from ._code import upload_code
from ._errors import SubmarineError, warn

_FINAL_STATES = "Succeeded", "Failed", "Stopped"


class Experiment:
    """A job. Use `create_experiment` or `get_experiment` to get one. All methods can raise SubmarineError."""

    def __init__(self, client: Client, spec: Json, id: str | None = None) -> None:
        self._client, self._spec, self._id = client, spec, id
        # The cluster's response, if the experiment was looked up by its name.
        self._lookup: Json = {}

    def __repr__(self) -> str:
        return f"<Experiment {self._spec['name']}: {self._id or 'not submitted'}>"

    @property
    def id(self) -> str:
        """The ID that the cluster assigned in `run`."""
        if not self._id:
            raise SubmarineError("conflict", "The experiment has not been submitted. Call run() first.")
        return self._id

    def _id_to_change(self) -> str:
        if (owner := self._lookup.get("owner")) and owner != self._client.call("me.get")["name"]:
            raise SubmarineError(
                "not_found",
                f"You have no experiment named {self._spec['name']}. "
                f"For the one that belongs to {owner}, use its ID: {self.id}.",
            )
        return self.id

    def run(self) -> Experiment:
        """Uploads or fetches the code and submits the experiment, without waiting for it to start."""
        if self._id:
            raise SubmarineError("conflict", f"Experiment {self._id} was submitted already. Create a new one.")
        spec = dict(self._spec)
        if isinstance(spec.get("code"), (str, os.PathLike)):
            spec["code"] = upload_code(spec["code"], client=self._client)
        if (code := spec.get("code")) and "url" in code and "upload" not in code:
            spec["code"] = self._download(code=code)
        if artifacts := spec.get("localize_artifacts"):
            listed = [{"url": one} if isinstance(one, str) else one for one in artifacts]
            spec["localize_artifacts"] = [{**self._download(artifact=one["url"]), **one} for one in listed]
        if spec.get("resume") and "steps" not in spec:
            found = self._client.experiments.continuation(spec["resume"], **spec)
            spec = found["spec"]
            warn(f"Using the {', '.join(['outputs', *found['inherited']])} of {spec['resume']}.")
        created = self._client.experiments.create(**spec)
        for one in created.get("script_notes", []) + created.get("source_notes", []) + created.get("resume_notes", []):
            warn(one["message"])
        self._id = created["id"]
        kernels = [one for role in created["spec"]["roles"].values() for one in role.get("kernels", [])]
        for note in dict.fromkeys(note for one in kernels for note in one.get("notes", [])):
            warn(note)
        for name, role in created["spec"]["roles"].items():
            defaulted, resources = set(role.get("defaulted", [])), role["resources"]
            if "image" in defaulted:
                warn(f"Each {name} task runs in the default image {role['image']}.")
            if resources["gpu"] and defaulted - {"image"}:
                warn(
                    f"Each {name} task gets {resources['cpu']} CPU and {resources['memory'] / 1024**3:g} GiB of memory."
                )
        return self

    def _download(self, **source: Any) -> Json:
        """A submission would fetch the URL too, but within one request, which a large download outlasts."""
        while True:
            if code := self._client.downloads.create(**source, storages=self._spec.get("storages", []))["code"]:
                return dict(code)

    def get(self) -> Json:
        """Returns the current `state`, `reason`, `tasks` and so on.

        `saving` is true from the exit of the command until its outputs are stored. While large files are fetched or
        saved, `transfer` has `step`, `bytes`, `total`, `bytes_per_second` and `seconds_left`.
        """
        return dict(self._client.experiments.get(self.id))

    def edit(self, **changes: Any) -> Json:
        """Changes `description` or `tags`, or the `resources`, `timeout`, `priority` or `queue` of a pending job.

        For example: `edit(resources={"gpu": 2}, timeout="12h")`. Returns the same fields as `get`. For a job in the
        queue, `queue_position` is "reset" if it now asks for more or has another queue, and otherwise "kept".
        """
        return dict(self._client.experiments.edit(self._id_to_change(), **changes))

    def pin(self) -> None:
        """Exempts the logs, outputs and metrics from the retention rules, also those of steps and trials."""
        self._client.experiments.edit(self._id_to_change(), pinned=True)

    def unpin(self) -> None:
        """Lets the retention rules apply again."""
        self._client.experiments.edit(self._id_to_change(), pinned=False)

    def stop(self) -> None:
        """Asks the cluster to stop all tasks."""
        self._client.experiments.stop(self._id_to_change())

    def delete(self, *, dry_run: bool = False, force: bool = False, permanent: bool = False) -> Json:
        """Moves the experiment to the trash with its logs and files, and returns the plan. See `Client.delete`."""
        id = self._id_to_change()
        return self._client.delete("experiment", id, dry_run=dry_run, force=force, permanent=permanent)

    def delete_outputs(
        self,
        *paths: str,
        task: str | None = None,
        keep_best: int | None = None,
        dry_run: bool = False,
        force: bool = False,
        permanent: bool = False,
        digest: str | None = None,
    ) -> Json:
        """Moves files, directories or the matches of glob patterns to the trash, and returns the plan.

        It includes all finished tasks, steps or trials, except the `keep_best` best trials of a sweep. Raises
        SubmarineError with the code "not_found" if a path matches nothing. See `Client.delete` for the other options.
        """
        fields = {"kind": "outputs", "ref": self._id_to_change(), "paths": paths, "task": task, "keep_best": keep_best}
        target = {key: value for key, value in fields.items() if value is not None}
        return self._client._delete([target], dry_run, force, permanent, digest)

    def children(self) -> list[Json]:
        """Returns the steps of a pipeline, or the trials of a sweep with their `parameters`, `value` and its `run`."""
        return list(self._client.experiments.children(self.id))

    def lineage(self) -> Json:
        """Returns the jobs that this one resumes as `earlier`, and those that resume it as `later`."""
        return dict(self._client.experiments.lineage(self.id))

    def best_trial(self) -> Json | None:
        """Returns the item of `children` with the best result so far, or None."""
        best = self.get().get("progress", {}).get("result")
        return next((child for child in self.children() if best and child["id"] == best), None)

    def retry(
        self,
        *,
        timeout: str | int | None = None,
        resources: Json | None = None,
        role: str | None = None,
        priority: str | None = None,
        queue: str | None = None,
        force: bool | None = None,
    ) -> Experiment:
        """Continues a failed or stopped job, pipeline or sweep. Tasks, steps and trials that succeeded are skipped.

        A job goes on with its files and its run. It can get a new `timeout` ("2d", or seconds) and new `resources`
        ({"memory": "64Gi"}), for one `role` if it has several. Raises SubmarineError with the code "conflict" if it
        cannot continue where it ended. `force` accepts deleted or lost files, and another number of GPUs for a script.
        """
        fields = {"timeout": timeout, "resources": resources, "role": role, "priority": priority, "queue": queue}
        given = {key: value for key, value in {**fields, "force": force}.items() if value is not None}
        self._client.experiments.retry(self._id_to_change(), **given)
        return self

    def rerun(self, *, failed: bool = False, **spec: Any) -> Experiment:
        """Submits a new experiment with the same code, packages, image and data versions, and returns it.

        `spec` has the fields to change, such as `command`, `env` and `resources`. `failed` selects the failed tasks of
        an array. Raises SubmarineError with the code "invalid_spec" if something that the experiment used is gone.
        """
        created = self._client.experiments.rerun(self._id_to_change(), spec=spec, failed=failed)
        for one in created.get("warnings", []):
            warn(one["message"])
        return Experiment(self._client, created["spec"], created["id"])

    def wait_for_finish(self, print_output: bool = False, timeout: float | None = None) -> str:
        """Waits for the final state, and returns it: "Succeeded", "Failed" or "Stopped".

        `print_output` prints the log and the changes of state. Raises TimeoutError after `timeout` seconds. Neither that
        nor Ctrl-C stops the experiment. After a lookup by name, it also waits for the older jobs of that name that were
        unfinished, and returns "Succeeded" only if all have succeeded.
        """
        deadline = math.inf if timeout is None else time.monotonic() + timeout
        jobs = [Experiment(self._client, self._spec, id) for id in self._lookup.get("active_namesakes", [])]
        states = [job._wait(print_output, timeout, deadline) for job in [*jobs, self]]
        return next((state for state in states if state != "Succeeded"), "Succeeded")

    def _wait(self, print_output: bool, timeout: float | None, deadline: float) -> str:
        positions: dict[str, tuple[int, int]] = {}
        shown = ""
        transfer_due = 0.0
        while True:
            current = self.get()
            state, reason = str(current["state"]), current["reason"]
            if state == "Starting" and not reason:  # A compute cluster reports its pending reasons per task.
                reason = next((task["reason"] for task in current["tasks"] if task["reason"]), None)
            status = f"{current['name']}: {state}" + (f" ({reason['message']})" if reason else "")
            if progress := current.get("progress"):
                status += f", {progress['counts'].get('Succeeded', 0)} of {progress['total']} succeeded"
            if limit_at := current.get("time_limit_at"):
                status += f", reaches its time limit at {limit_at}"
            if print_output:
                if "logs" not in current.get("expired", {}):
                    self._print_log(current, positions)
                if status != shown:
                    print(shown := status, file=sys.stderr, flush=True)
                if (transfer := current.get("transfer")) and time.monotonic() >= transfer_due:
                    transfer_due = time.monotonic() + 10
                    print(f"{current['name']}: {_transfer_text(transfer)}", file=sys.stderr, flush=True)
            if state in _FINAL_STATES:
                return state
            if time.monotonic() > deadline:
                raise TimeoutError(f"Experiment {self.id} is still {state} after {timeout} s.")
            time.sleep(0.5)

    def logs(self, task: str | None = None, tail: int | None = None) -> Iterator[str]:
        """Yields the log lines that were written so far. `task` is a task's ID, and defaults to all tasks."""
        return (line["text"] for line in self._client.experiments.logs(self.id, task=task, tail=tail))

    def runs(self) -> list[Json]:
        """Returns the runs that the tasks logged, with their parameters and a summary of each metric."""
        return list(self._client.runs.search(experiment=self.id))

    def download_outputs(self, directory: str | os.PathLike[str], path: str | None = None) -> list[Path]:
        """Downloads the outputs, saved or not, or those below `path`. With several tasks, each gets a subdirectory.

        After a lookup by name, raises SubmarineError with the code "conflict" if the name may stand for an older job.
        """
        current = self.get()
        if self._lookup:
            # The jobs may have ended since the lookup, and a newer one may have taken the name.
            again = self._client.experiments.get(current["name"])
            if conflict := (again if again["id"] == self.id else self._lookup).get("name_conflict"):
                raise SubmarineError("conflict", conflict)
        if current["state"] in ("Failed", "Stopped"):
            warn(f"{self.id} has ended as {current['state']}, so its files may be incomplete.")
        if result := current.get("progress", {}).get("result"):  # The best trial, or the last step.
            return Experiment(self._client, self._spec, result).download_outputs(directory, path)
        api, root, has_many = self._client.experiments, Path(directory).resolve(), len(current["tasks"]) > 1
        saved = []
        entries = list(api.artifacts(self.id, path=path, list="all"))
        files = {(file["task"], file["path"]): file for file in entries if file["type"] == "file"}
        links = [one for one in entries if one["type"] == "symlink"]
        for one in _unsaved_in(current):
            if one["savable"]:
                listed = api.artifacts(self.id, path=path, task=one["task"], unsaved=one["attempt"])
                files.update({(file["task"], file["path"]): file for file in listed})
        for file in sorted(files.values(), key=lambda file: "archive_only" in file):
            if "archive_only" in file:
                command = f"submarine experiment download {self.id} --unsaved --archive FILE"
                raise SubmarineError("conflict", f"{file['path']} is too sparse or too deeply nested. Run `{command}`.")
            target = _inside(root, Path(file["task"] if has_many else "", file["path"]))
            source = {"unsaved": file["attempt"]} if file.get("unsaved") else {}
            saved.append(api.artifact(self.id, file["task"], file["path"], save_as=target, **source))
        _create_symlinks(root, [one for one in links if (one["task"], one["path"]) not in files], has_many)
        return saved

    def unsaved(self) -> list[Json]:
        """Describes the outputs that could not be stored: `task`, `attempt`, `node_name`, `files` and `bytes`."""
        return _unsaved_in(self.get())

    def save(self) -> str:
        """Saves the unsaved files, and returns the new state. Raises SubmarineError if some still cannot be saved."""
        current = self._until_handled(self._client.experiments.save(self.id))
        for one in _unsaved_in(current):
            if one["savable"]:
                raise SubmarineError("conflict", f"Could not save the files of {one['task']}: {one['cause']}")
        return str(current["state"])

    def delete_unsaved(self, path: str | None = None) -> None:
        """Deletes the unsaved files, or those below `path`. The stored outputs stay."""
        self._until_handled(self._client.experiments.delete_unsaved(self.id, path=path))

    def _until_handled(self, current: Json) -> Json:
        while any(one["in_progress"] for one in _unsaved_in(current)):
            time.sleep(0.5)
            current = self.get()
        return current

    def _print_log(self, current: Json, positions: dict[str, tuple[int, int]]) -> None:
        for task in current["tasks"]:
            prefix = f"{task['role']}-{task['index']} | " if len(current["tasks"]) > 1 else ""
            read = partial(self._print_task_log, task, prefix, positions)
            try:
                self._client._transport.retry(read) if current["state"] in _FINAL_STATES else read()
            except SubmarineError as error:
                if not error.is_temporary:
                    raise
                warn(f"Cannot read the log of {task['id']}: {error}", topic=task["id"])

    def _print_task_log(self, task: Json, prefix: str, positions: dict[str, tuple[int, int]]) -> None:
        """Continues at the task's position, which is an attempt and a byte offset."""
        first, offset = positions.get(task["id"], (1, 0))
        last = task["attempt"] - (task["state"] in ("Accepted", "Queued"))
        for attempt in range(first, last + 1):
            positions[task["id"]] = attempt, offset
            try:
                for line in self._client.experiments.logs(self.id, task=task["id"], attempt=attempt, offset=offset):
                    print(prefix + line["text"], flush=True)
                    positions[task["id"]] = attempt, line["offset"]
            except SubmarineError as error:
                # The node of an earlier attempt may be gone for good.
                if attempt == last or error.code not in ("node_unreachable", "not_found"):
                    raise
            offset = 0
        if task["state"] in _FINAL_STATES:
            positions[task["id"]] = last + 1, 0


def _inside(root: Path, relative: Path) -> Path:
    """Returns where to write an output. A symlink with its name is to be replaced, not followed."""
    target = (root / relative).parent.resolve() / relative.name
    if root not in target.parents or relative.name == "..":
        raise SubmarineError("conflict", f"Refusing to write {target}, which is outside {root}.")
    return target


def _create_symlinks(root: Path, links: list[Json], has_many: bool) -> None:
    """Creates the symlinks that lead to other outputs, and warns of the rest."""
    skipped = []
    for one in links:
        link = _inside(root, Path(one["task"] if has_many else "", one["path"]))
        target = os.path.normpath(one["target"])
        try:
            if root not in Path(os.path.normpath(link.parent / target)).parents:
                raise OSError("its target is not an output")
            link.parent.mkdir(parents=True, exist_ok=True)
            link.unlink(missing_ok=True)
            link.symlink_to(target)
        except OSError as error:
            skipped.append(f"{one['path']} ({error})")
    if skipped:
        warn(f"Skipped {len(skipped)} of the symlinks, such as {skipped[0]}.")


def _unsaved_in(experiment: Json) -> list[Json]:
    return [{"task": task["id"], **one} for task in experiment["tasks"] for one in task.get("unsaved", [])]


def create_environment(
    name: str,
    docker_image: str,
    conda_environment: Mapping[str, Any] | None = None,
    *,
    pip: Sequence[str] = (),
    client: Client | None = None,
    **fields: Any,
) -> str:
    """Creates or updates an environment, and returns OWNER/NAME@VERSION. Raises SubmarineError.

    `conda_environment` has the fields of an environment.yml, and `pip` the lines of a requirements file.
    """
    if kernel := {**(conda_environment or {}), **({"pip": pip} if pip else {})}:
        fields["kernel"] = kernel
    saved = (client or default_client()).environments.set(name, **{"docker-image": docker_image, **fields})
    return f"{saved['id']}@{saved['version']}"


def create_experiment(
    name: str,
    command: str | Sequence[str] | None = None,
    *,
    environment: str | Mapping[str, str] | None = None,
    code: str | os.PathLike[str] | Json | None = None,
    git: str | None = None,
    archive: str | None = None,
    kernel: str | Literal[False] | Mapping[str, Any] | None = None,
    extras: Sequence[str] = (),
    groups: Sequence[str] = (),
    with_packages: Sequence[str] = (),
    apt: Sequence[str] = (),
    python: str | None = None,
    as_of: str | None = None,
    client: Client | None = None,
    **spec: Any,
) -> Experiment:
    """Defines an experiment, which `run` submits.

    `environment` is a name or {"image": ...}. `code` is a directory to upload, or the result of `upload_code`. Instead,
    the cluster can fetch `git` (URL or URL#REF) or `archive` (the URL or host path of a tar or zip file). `spec` takes the
    other fields of an experiment spec, such as resources="cpu=4, gpu=1", datasets=["imagenet:/data"] or nodes=2.
    steps=[...] defines a pipeline, and sweep={...} a hyperparameter search. cluster="NAME" chooses a compute cluster.
    after=[NAME or ID, ...] waits for those experiments to succeed.
    resume="NAME" continues from the outputs of that job, and takes the omitted fields from it.

    The cluster installs the project in the code, with its `extras`, its dependency `groups` and the pip packages in
    `with_packages`. `kernel` is the file in the code that defines the packages, False for none, or the spec's field.
    `apt` lists system packages to add to the image. `python` is a version such as "3.10". `as_of` installs the packages
    of a date such as "2023-11-01", or with "commit" those of the date of the code's git commit.
    """
    if [code, git, archive].count(None) < 2:
        raise TypeError("create_experiment takes only one of code, git and archive.")
    if git is not None:
        code = {"url": git, "sync_mode": "git"}
    elif archive is not None:
        code = {"url": archive}
    chosen: Json = {"file": kernel} if isinstance(kernel, (str, bool)) else dict(kernel or {})
    for field, names in {"extras": extras, "groups": groups, "with": with_packages, "apt": apt}.items():
        if names:
            chosen[field] = [*chosen.get(field, []), *([names] if isinstance(names, str) else names)]
    chosen.update({field: value for field, value in {"python": python, "asOf": as_of}.items() if value is not None})
    spec.update(name=name, command=command, environment=environment, code=code, kernel=chosen or None)
    return Experiment(client or default_client(), {key: value for key, value in spec.items() if value is not None})


def sql(query: str, *, name: str = "query", client: Client | None = None, **spec: Any) -> Experiment:
    """Submits an SQL query, without waiting for it. Its result is the output result.csv. Raises SubmarineError.

    With datasets=[...], each dataset is a table of the same name. With storages=[...], the query runs in that PostgreSQL
    database. `spec` also takes the other fields of an experiment spec, such as `resources`.
    """
    return create_experiment(name, type="sql", query=query, client=client, **spec).run()


def run_template(
    template: str, parameters: Mapping[str, Any] | None = None, *, client: Client | None = None, **spec: Any
) -> Experiment:
    """Submits a template, without waiting for it. Raises SubmarineError.

    `parameters` has nested or dotted names. `spec` overrides fields of the template, such as resources="gpu=1".
    """
    client = client or default_client()
    return Experiment(client, client.templates.expand(template, parameters=parameters or {}, **spec)).run()


def get_experiment(id: str, *, client: Client | None = None) -> Experiment:
    """Returns a submitted experiment by ID or name. Raises SubmarineError with the code "not_found".

    To change another user's experiment, get it by its ID.
    """
    client = client or default_client()
    found = client.experiments.get(id)
    experiment = Experiment(client, found["spec"], found["id"])
    if found["id"] != id:
        experiment._lookup = found
    return experiment


def tensorboard(*experiments: Experiment | str, client: Client | None = None, **options: Any) -> str:
    """Starts TensorBoard for experiments (or their names or IDs), unless it runs already. Raises SubmarineError.

    Returns a link that works once, within five minutes. Its page reloads until TensorBoard is ready. `options` are
    `idle_seconds`, `resources` and `queue`.
    """
    client = client or default_client()
    names = [one if isinstance(one, str) else one.id for one in experiments]
    session = client.tensorboards.create(experiments=names, **options)
    return str(client.sessions.open(session["id"])["url"])


def _transfer_text(transfer: Json) -> str:
    files = "inputs" if transfer["step"] == "fetching" else "outputs"
    total = f" of {transfer['total'] / 2**20:,.0f}" if transfer["total"] else ""
    left = f", {transfer['seconds_left']} s left" if transfer["seconds_left"] else ""
    rate = f"{transfer['bytes_per_second'] / 2**20:.1f} MiB/s"
    return f"{transfer['step'].capitalize()} {files}: {transfer['bytes'] / 2**20:,.0f}{total} MiB, {rate}{left}"
