"""The functions that training code calls. They warn if data is lost, and leave the network to other threads."""

from __future__ import annotations

import os
import time
from abc import ABC, abstractmethod
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Callable, Generator, Mapping, SupportsFloat, SupportsInt

from . import _formats
from ._delivery import Destination, Entry, Upload, actions, fields, points
from ._outbox import report_loss


def now() -> int:
    return int(time.time() * 1000)


@contextmanager
def guarded(what: str) -> Generator[None, None, None]:
    try:
        yield
    except Exception as error:
        report_loss(what, error)


def _checked_key(key: object) -> str:
    if not 0 < len(str(key)) <= 250:
        raise ValueError("A key must have 1 to 250 characters.")
    return str(key)


class RunLogger(ABC):
    @abstractmethod
    def _destination(self) -> Destination | None:
        """Returns the run to log to, or None if there is no cluster."""

    def log_metric(self, key: str, value: SupportsFloat, step: SupportsInt | None = None) -> None:
        """Logs a number, or an array or tensor with one element. NaN and the infinities are retained.

        `step` defaults to the key's previous step in this process plus one. It starts at 0, or where the job's last
        attempt ended. Raises SubmarineError if the script has tried to change a parameter of the run.
        """
        self._check_parameters()
        with guarded(f"metric {key!r}"):
            if run := self._destination():
                key, number = _checked_key(key), _formats.metric_value(value)
                points.put(Entry(run, "metric", key, number, run.next_step(key, step), now(), run.is_counted(key)))

    def log_metrics(self, metrics: Mapping[str, SupportsFloat], step: SupportsInt | None = None) -> None:
        """Logs several metrics, like `log_metric`."""
        self._check_parameters()
        with guarded("metrics"):
            for key, value in _formats.flatten(metrics):
                self.log_metric(key, value, step)

    def log_param(self, key: str, value: object) -> None:
        """Logs a parameter as text of at most 6,000 characters. Its value cannot be changed later."""
        with guarded(f"parameter {key!r}"):
            if run := self._destination():
                fields.put(Entry(run, "parameter", _checked_key(key), _formats.text_value(value)[:6000]))
                run.has_new_parameters = True

    def log_params(self, params: object) -> None:
        """Logs a mapping, a dataclass or argparse's result. The keys of nested mappings are joined with dots."""
        with guarded("parameters"):
            for key, value in _formats.flatten(params):
                self.log_param(key, value)

    def set_tag(self, key: str, value: object) -> None:
        """Sets a tag to text of at most 8,000 characters. None removes the tag."""
        with guarded(f"tag {key!r}"):
            if run := self._destination():
                text = None if value is None else _formats.text_value(value)[:8000]
                fields.put(Entry(run, "tag", _checked_key(key), text))

    def log_artifact(self, source: str | os.PathLike[str], path: str | None = None) -> None:
        """Uploads a copy of a file or directory. `path` is its path in the run, and defaults to its name."""
        with guarded(f"file {source}"):
            self._upload(path or Path(os.path.abspath(source)).name, lambda target: _formats.copy(source, target))

    def log_image(self, key: str, image: Any, step: SupportsInt | None = None) -> None:
        """Uploads an image as `images/KEY/STEP.png`.

        `image` is a Pillow image, a Matplotlib figure, the path or bytes of a PNG file, or an array or tensor with the
        shape (H, W), (H, W, C) or (C, H, W). C is 1, 3 or 4. Floats range from 0 to 1, and integers from 0 to 255.
        """
        with guarded(f"image {key!r}"):
            if run := self._destination():
                directory = f"images/{_checked_key(key)}/"
                if step is None and not run.has_logged(directory):
                    step = run.first_free_image(directory)
                path = f"{directory}{run.next_step(directory, step)}.png"
                self._upload(path, lambda target: _formats.write_image(image, target))

    def save_model(
        self, model: Any, path: str = "model", registered_model_name: str | None = None, *, example_input: Any = None
    ) -> None:
        """Uploads a model to the run's directory `path`, and optionally registers it as a new version.

        A file or directory is copied. A PyTorch module is saved as TorchScript, by tracing if `example_input` (a batch,
        or a tuple of arguments) is given. If that fails, its state_dict is saved. Other objects are pickled.
        """
        with guarded(f"model {registered_model_name or path}"):
            self._upload(path, lambda target: _formats.write_model(model, example_input, target), registered_model_name)

    def _check_parameters(self) -> None:
        run = None
        with guarded("metrics"):
            run = self._destination()
        if run:
            run.check_parameters()

    def _upload(self, path: str, write: Callable[[Path], object], model: str | None = None) -> None:
        if run := self._destination():
            actions.put(Upload(run, Path(path).as_posix(), write, model))
