"""Copy the experiments, runs, artifacts and models of an MLflow server to the cluster.

Needs MLflow 3, and the variables that `submarine env` prints. Pass the source's credentials with the prefix SOURCE_,
such as SOURCE_MLFLOW_TRACKING_TOKEN. The source is only read. Run the command again to continue or to add new runs.
"""

# mypy: disable-error-code="import-not-found"
from __future__ import annotations

import argparse
import os
import sys
import tempfile
from collections.abc import Callable, Iterator
from typing import Any

try:
    from mlflow import MlflowClient
    from mlflow.entities import LoggedModelInput, LoggedModelOutput, Metric, Param, RunTag
    from mlflow.exceptions import MlflowException
    from mlflow.store.artifact.artifact_repository_registry import get_artifact_repository
except ImportError:
    sys.exit("The import needs MLflow 3. Install it with `pip install 'mlflow>=3'`.")

_SOURCE_ID = "import.source_id"
_DONE = "import.done"
_PARENT = "mlflow.parentRunId"
_PREFIXES = ("MLFLOW_TRACKING_", "MLFLOW_REGISTRY_")


class _Server:
    """An MlflowClient with its own credentials. MLflow reads them from the environment for every request."""

    def __init__(self, variables: dict[str, str]) -> None:
        self._variables = variables
        self._activate()
        self._client = MlflowClient()

    def _activate(self) -> None:
        for name in [name for name in os.environ if name.startswith(_PREFIXES)]:
            del os.environ[name]
        os.environ.update(self._variables)

    def __getattr__(self, method: str) -> Callable[..., Any]:
        def call(*args: Any, **options: Any) -> Any:
            self._activate()
            return getattr(self._client, method)(*args, **options)

        return call

    def files(self, uri: str) -> Any:
        self._activate()
        return get_artifact_repository(uri)


def _pages(search: Callable[..., Any], *args: Any) -> Iterator[Any]:
    page = search(*args)
    yield from page
    while page.token:
        page = search(*args, page_token=page.token)
        yield from page


class _Import:
    def __init__(self, source: _Server, target: _Server) -> None:
        self.source, self.target = source, target
        self.failures = 0
        # The copies, by their ID in the source.
        self.runs: dict[str, Any] = {}
        self.models: dict[str, Any] = {}

    def each(self, kind: str, items: list[tuple[str, Any]], copy: Callable[[Any], None]) -> None:
        """Copies named items. One that fails is reported, and does not stop the others."""
        for number, (name, item) in enumerate(items, 1):
            print(f"{kind} {number}/{len(items)}: {name}", flush=True)
            try:
                copy(item)
            except Exception as error:  # Each artifact store has its own exceptions.
                self.failures += 1
                print(f"Cannot copy {name}: {error}", file=sys.stderr)

    def project(self, name: str, tags: dict[str, str]) -> str:
        found = self.target.get_experiment_by_name(name)
        return str(found.experiment_id if found else self.target.create_experiment(name, tags=tags))

    def experiment(self, experiment: Any) -> None:
        project = self.project(experiment.name, experiment.tags)
        for copy in _pages(self.target.search_runs, [project]):
            self.runs[copy.data.tags.get(_SOURCE_ID, "")] = copy
        for copy in _pages(self.target.search_logged_models, [project]):
            self.models[copy.tags.get(_SOURCE_ID, "")] = copy
        runs = list(_pages(self.source.search_runs, [experiment.experiment_id]))
        # Runs and models refer to each other, so every run gets its ID first.
        for info in (run.info for run in runs if run.info.run_id not in self.runs):
            tags = {_SOURCE_ID: info.run_id}
            self.runs[info.run_id] = self.target.create_run(project, info.start_time, tags, info.run_name)
        models = [(model.name, model) for model in self.logged_models(experiment)]
        self.each("  Logged model", models, lambda model: self.logged_model(project, model))
        pending = [run for run in runs if _DONE not in self.runs[run.info.run_id].data.tags]
        self.each("  Run", [(run.info.run_name, run.info.run_id) for run in pending], self.run)

    def logged_models(self, experiment: Any) -> list[Any]:
        try:
            return list(_pages(self.source.search_logged_models, [experiment.experiment_id]))[::-1]
        except MlflowException as error:
            if error.error_code == "ENDPOINT_NOT_FOUND":  # MLflow 2 has no logged models.
                return []
            raise

    def run_id(self, source_id: str | None) -> str | None:
        return self.runs[source_id].info.run_id if source_id and source_id in self.runs else None

    def files(self, source_uri: str, target_uri: str) -> None:
        if self.source.files(source_uri).list_artifacts():
            with tempfile.TemporaryDirectory() as directory:
                self.source.files(source_uri).download_artifacts("", directory)
                self.target.files(target_uri).log_artifacts(directory)

    def logged_model(self, project: str, model: Any) -> None:
        if model.model_id not in self.models:
            tags = {**model.tags, _SOURCE_ID: model.model_id}
            self.models[model.model_id] = self.target.create_logged_model(
                project, model.name, self.run_id(model.source_run_id), tags, model.params, model.model_type
            )
        copy = self.models[model.model_id]
        if copy.status != "PENDING":
            return
        self.files(model.artifact_location, copy.artifact_location)
        for point in model.metrics or []:
            if run_id := self.run_id(point.run_id):
                linked = Metric(point.key, point.value, point.timestamp, point.step, copy.model_id)
                self.target.log_batch(run_id, [linked])
        if model.status != "PENDING":
            self.models[model.model_id] = self.target.finalize_logged_model(copy.model_id, model.status)

    def run(self, source_id: str) -> None:
        run, copy = self.source.get_run(source_id), self.runs[source_id].info
        tags = {key: value for key, value in run.data.tags.items() if key not in (_SOURCE_ID, _DONE, _PARENT)}
        if parent := self.run_id(run.data.tags.get(_PARENT)):
            tags[_PARENT] = parent
        params = [Param(*pair) for pair in run.data.params.items()]
        self.target.log_batch(copy.run_id, params=params, tags=[RunTag(*pair) for pair in tags.items()])
        for key in run.data.metrics:
            # The cluster stores equal points once, so an interrupted run can be sent again.
            self.target.log_batch(copy.run_id, self.source.get_metric_history(source_id, key))
        inputs = [LoggedModelInput(model_id) for model_id, _ in self.copied(run.inputs.model_inputs)]
        self.target.log_inputs(copy.run_id, run.inputs.dataset_inputs, inputs)
        outputs = [LoggedModelOutput(model_id, one.step) for model_id, one in self.copied(run.outputs.model_outputs)]
        self.target.log_outputs(copy.run_id, outputs)
        has_ended = run.info.status not in ("RUNNING", "SCHEDULED")
        if has_ended:
            self.target.set_terminated(copy.run_id, run.info.status, run.info.end_time)
        self.files(run.info.artifact_uri, copy.artifact_uri)
        if has_ended:
            self.target.set_tag(copy.run_id, _DONE, "true")

    def copied(self, links: list[Any]) -> list[tuple[str, Any]]:
        return [(self.models[one.model_id].model_id, one) for one in links if one.model_id in self.models]

    def registered_model(self, model: Any) -> None:
        try:
            name = self.target.create_registered_model(model.name, model.tags, model.description).name
        except MlflowException as error:
            if error.error_code != "RESOURCE_ALREADY_EXISTS":
                raise
            name = self.target.get_registered_model(model.name).name
        copies = {one.tags.get(_SOURCE_ID): one for one in _versions(self.target, name)}
        for version in _versions(self.source, model.name):
            key = f"{model.name}/{version.version}"
            copy = copies.get(key)
            if not copy or int(copy.version) < int(version.version):
                copy = self.version(version, {**version.tags, _SOURCE_ID: key}, copy)
            if copy.current_stage != version.current_stage:
                self.target.transition_model_version_stage(name, copy.version, version.current_stage)
            for alias, number in model.aliases.items():
                if int(number) == int(version.version):
                    self.target.set_registered_model_alias(name, alias, copy.version)

    def version(self, version: Any, tags: dict[str, str], copy: Any) -> Any:
        """Registers a version. It uses up the numbers of deleted versions, so that `models:/NAME/3` stays the same."""
        source = self.version_source(version)
        while not copy or int(copy.version) < int(version.version):
            if copy:
                self.target.delete_model_version(copy.name, copy.version)
            copy = self.target.create_model_version(version.name, source, tags=tags, description=version.description)
        return copy

    def version_source(self, version: Any) -> str:
        """Returns the URI of a complete copy of a version's files."""
        model = self.models.get(version.source.removeprefix("models:/"))
        if not model or model.status != "READY":
            project = self.project("imported-models", {})
            model = self.target.create_logged_model(project, source_run_id=self.run_id(version.run_id))
            uri = self.source.get_model_version_download_uri(version.name, version.version)
            self.files(uri, model.artifact_location)
            self.target.finalize_logged_model(model.model_id, "READY")
        return str(model.model_uri)


def _versions(server: _Server, name: str) -> list[Any]:
    condition = f'name = "{name}"' if "'" in name else f"name = '{name}'"
    return sorted(_pages(server.search_model_versions, condition), key=lambda one: int(one.version))


def _connect(source_uri: str) -> _Import:
    target = {name: value for name, value in os.environ.items() if name.startswith("MLFLOW_TRACKING_")}
    if "MLFLOW_TRACKING_TOKEN" not in target or target.get("MLFLOW_TRACKING_URI", source_uri) == source_uri:
        sys.exit('MLflow\'s variables do not point to the cluster. Run `eval "$(submarine env)"` first.')
    # A password for the source in ~/.mlflow/credentials would take precedence over the token.
    target.update(MLFLOW_TRACKING_USERNAME="token", MLFLOW_TRACKING_PASSWORD=target["MLFLOW_TRACKING_TOKEN"])
    source = {name[7:]: value for name, value in os.environ.items() if name.startswith("SOURCE_MLFLOW_")}
    os.environ.update(MLFLOW_SUPPRESS_PRINTING_URL_TO_STDOUT="true", MLFLOW_ENABLE_ASYNC_LOGGING="false")
    return _Import(_Server({**source, "MLFLOW_TRACKING_URI": source_uri}), _Server(target))


def main() -> None:
    """Runs the command. Exits with 1 if anything was not copied."""
    parser = argparse.ArgumentParser("python -m submarine.import_mlflow", description=__doc__)
    parser.add_argument("source", help="Tracking URI, such as http://mlflow.example:5000 or sqlite:///mlflow.db")
    for option in ("--experiment", "--model"):
        parser.add_argument(option, action="append", default=[], metavar="NAME", help="Copy only this (repeatable)")
    args = parser.parse_args()
    try:
        job = _connect(args.source)
        if args.experiment or args.model:
            find = job.source.get_experiment_by_name
            experiments = [find(name) or sys.exit(f"Experiment {name} not found.") for name in args.experiment]
            names = args.model
        else:
            experiments = list(_pages(job.source.search_experiments))[::-1]
            names = [model.name for model in _pages(job.source.search_registered_models)]
        models = [(name, job.source.get_registered_model(name)) for name in names]
    except MlflowException as error:
        sys.exit(f"Cannot read the source: {error}")
    job.each("Experiment", [(one.name, one) for one in experiments], job.experiment)
    job.each("Registered model", models, job.registered_model)
    if job.failures:
        sys.exit(f"Import incomplete ({job.failures} failed). Fix the errors above, and run the command again.")
    print("Import complete.")


if __name__ == "__main__":
    main()
