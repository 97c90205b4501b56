"""Python runs this file at the start of every process of a task, so it must be fast and valid in every version."""

import os
import sys


class _HookFinder(object):
    """Calls a module of `_hooks` when the module that it patches has been imported."""

    def find_spec(self, name, path=None, target=None):
        if name not in _hooks:
            return None
        later = sys.meta_path[sys.meta_path.index(self) + 1 :]
        specs = (finder.find_spec(name, path, target) for finder in later if hasattr(finder, "find_spec"))
        spec = next(filter(None, specs), None)
        # If wandb is not installed, the directory of its runs is found as a package without a file.
        if spec and (spec.origin or "").endswith(".py") and hasattr(spec.loader, "exec_module"):
            execute = spec.loader.exec_module

            def exec_module(module):
                execute(module)
                if module.__name__ == name:
                    _connect(module)

            spec.loader.exec_module = exec_module
        return spec


def _connect(package):
    # The script may have replaced sys.path by now.
    from importlib.util import module_from_spec, spec_from_file_location

    hook = _hooks[package.__name__]
    spec = spec_from_file_location(hook, os.path.join(_directory, hook + ".py"))
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    module.connect(package)


def _run_hidden_module():
    """Runs the image's own sitecustomize, which this file hides."""
    ours = [(at, entry) for at, entry in enumerate(sys.path) if os.path.abspath(entry) == _directory]
    sys.path[:] = [entry for entry in sys.path if os.path.abspath(entry) != _directory]
    this = sys.modules.pop(__name__)
    try:
        __import__(__name__)
    except ImportError as error:
        if __name__ not in str(error):
            raise
    finally:
        sys.modules.setdefault(__name__, this)
        for at, entry in ours:
            sys.path.insert(at, entry)


_directory = os.path.dirname(os.path.abspath(__file__))
_hooks = {"wandb": "submarine_wandb", "mlflow": "submarine_mlflow"}
if "SUBMARINE_GATEWAY" in os.environ:
    _hooks.update(openai="submarine_openai", dotenv="submarine_openai")
if "SUBMARINE_MIRROR" in os.environ:
    _patched = "ssl", "huggingface_hub.utils", "datasets.config", "pip._internal.models.search_scope", "uv"
    _hooks.update(dict.fromkeys(_patched, "submarine_mirror"))
if sys.version_info >= (3, 6) and "SUBMARINE_API" in os.environ:
    sys.meta_path.insert(0, _HookFinder())
    # A .pth file runs before this one.
    if "ssl" in _hooks and "ssl" in sys.modules:
        _connect(sys.modules["ssl"])
    # The agent's value would override the CAs that a program sets on a requests session, and the hook replaces it.
    if os.environ.get("REQUESTS_CA_BUNDLE", "").endswith("/submarine-cas.pem"):
        del os.environ["REQUESTS_CA_BUNDLE"]
_run_hidden_module()
