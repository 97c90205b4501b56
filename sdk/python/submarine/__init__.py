"""Tracks experiments on a Submarine cluster, and manages its jobs and resources. See docs/guide/python-sdk.md.

import submarine

submarine.log_param("lr", 0.01)
submarine.log_metric("loss", loss, step=epoch)
"""

from ._client import Client, Collection, Resources, configure
from ._code import upload_code
from ._datasets import create_dataset
from ._errors import SubmarineError
from ._experiments import (
    Experiment,
    create_environment,
    create_experiment,
    get_experiment,
    run_template,
    sql,
    tensorboard,
)
from ._images import build_image, push_image
from ._runs import ActiveRun, Run, flush, start_run

_active = ActiveRun()
log_artifact = _active.log_artifact
log_image = _active.log_image
log_metric = _active.log_metric
log_metrics = _active.log_metrics
log_param = _active.log_param
log_params = _active.log_params
save_model = _active.save_model
set_tag = _active.set_tag

__all__ = [
    "Client",
    "Collection",
    "Experiment",
    "Resources",
    "Run",
    "SubmarineError",
    "build_image",
    "configure",
    "create_dataset",
    "create_environment",
    "create_experiment",
    "flush",
    "get_experiment",
    "log_artifact",
    "log_image",
    "log_metric",
    "log_metrics",
    "log_param",
    "log_params",
    "push_image",
    "run_template",
    "save_model",
    "set_tag",
    "sql",
    "start_run",
    "tensorboard",
    "upload_code",
]
