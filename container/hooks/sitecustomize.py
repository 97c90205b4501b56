"""Python runs this file at the start of every process of a task, so it must be fast and valid in every version.

The hooks change other modules only through `_patch`, so that their errors never reach the program
(docs/reference/task-environment.md).
"""

import atexit
import os
import sys


class _HookFinder(object):
    """Calls a module of `_hooks` when the module that it patches has been imported."""

    def find_spec(self, name, path=None, target=None):
        if name not in _hooks:
            return None
        try:
            later = sys.meta_path[sys.meta_path.index(self) + 1 :]
            specs = (finder.find_spec(name, path, target) for finder in later if hasattr(finder, "find_spec"))
            spec = next(filter(None, specs), None)
            # If wandb is not installed, the directory of its runs is found as a package without a file.
            if spec and (spec.origin or "").endswith(".py"):
                _watch(spec.loader, name)
            return spec
        except Exception:
            return None  # Python now asks the other finders itself, and reports their errors.


def _watch(loader, name):
    execute, attributes = loader.exec_module, vars(loader)
    earlier = attributes.get("exec_module")

    def exec_module(module):
        if module.__name__ != name:
            return execute(module)
        # The loader stays with the module, and cannot be pickled with this function.
        attributes.pop("exec_module", None)
        if earlier:
            attributes["exec_module"] = earlier
        execute(module)
        _guarded(name, _connect, name, module)

    attributes["exec_module"] = exec_module


def _load(name):
    # The script may have replaced sys.path by now.
    from importlib.util import module_from_spec, spec_from_file_location

    spec = spec_from_file_location(name, os.path.join(_directory, name + ".py"))
    assert spec and spec.loader
    module = module_from_spec(spec)
    spec.loader.exec_module(module)
    return module


def _connect(name, package):
    _load(_hooks[name]).connect(package, _patch)


def _list_missing_modules():
    """Runs at exit. Python has set `sys.last_value` if an exception ended the program."""
    error = getattr(sys, "last_value", None)
    if isinstance(error, ModuleNotFoundError) and error.name and not hasattr(sys, "ps1"):
        _guarded("imports", lambda: _load("submarine_imports").report(error.name, error.__traceback__))


def _patch(owner, name, before=None, after=None):
    """Wraps a function of a module or a class.

    `before(args, options)` may change that list and that dict. `after(result, args, options)` follows a successful call.
    """
    import functools

    function, label = getattr(owner, name), owner.__name__ + "." + name

    @functools.wraps(function)
    def patched(*args, **options):
        changed = list(args), dict(options)
        if before and _guarded(label, before, *changed):
            args, options = changed
        result = function(*args, **options)
        if after:
            _guarded(label, after, result, args, options)
        return result

    # pickle finds a function by these names.
    is_class = isinstance(owner, type)
    patched.__module__, patched.__qualname__ = (owner.__module__, label) if is_class else (owner.__name__, name)
    setattr(owner, name, patched)


def _guarded(label, hook, *args):
    """Calls a hook, and returns whether it has succeeded."""
    if _is_off():
        return False
    try:
        hook(*args)
        return True
    except Exception as error:
        if label not in _failed:
            _failed.add(label)
            text = "submarine: The hook for %s failed and was skipped (%s: %s). SUBMARINE_NO_HOOKS=1 turns all hooks off.\n"
            try:
                sys.stderr.write(text % (label, type(error).__name__, error))
            except Exception:
                pass  # The program has closed stderr.
        return False


def _is_off():
    return os.environ.get("SUBMARINE_NO_HOOKS", "") not in ("", "0")


def _separate_launcher(get):
    """Returns the launcher of this process if it has formed a group without the job's other nodes."""
    # With --standalone, torchrun itself would wait ten minutes for the other nodes, at an address that they do not know.
    options = " ".join(getattr(sys, "orig_argv", [])).partition(".py ")[0].split()
    is_torchrun = any(word.endswith(("/torchrun", "torch.distributed.run")) for word in options[:3])
    if get("GROUP_WORLD_SIZE") == "1" or (is_torchrun and "--standalone" in options):
        return "torchrun"
    if get("CROSS_SIZE") == "1":
        return "deepspeed"
    if get("OMPI_COMM_WORLD_SIZE", "") == get("OMPI_COMM_WORLD_LOCAL_SIZE"):
        return "mpirun"
    # Accelerate writes this value if it starts one process, which joins the others only with a GPU and LOCAL_RANK.
    has_no_gpu = get("CUDA_VISIBLE_DEVICES") == "" and not get("ROCR_VISIBLE_DEVICES")
    if get("ACCELERATE_USE_CPU") == "False" and (has_no_gpu or not get("LOCAL_RANK")):
        return "accelerate launch"
    return None


def _refuse_separate_run():
    """Ends a process that would train alone. A submission is checked too, but some launchers cannot be seen there."""
    nodes = os.environ.get("PET_NNODES", "1")
    launcher = _separate_launcher(os.environ.get)
    if launcher and nodes != "1":
        text = "SeparateRunError: %s has started a group on this node only, but the job has %s nodes.\n"
        sys.stderr.write(text % (launcher, nodes))
        sys.stderr.flush()
        os._exit(1)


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
_failed = set()
_hooks = {"wandb": "submarine_wandb", "mlflow": "submarine_mlflow"}
if "SUBMARINE_GATEWAY" in os.environ:
    _hooks.update(openai="submarine_openai", dotenv="submarine_openai")
if "SUBMARINE_MIRROR" in os.environ:
    _patched = "ssl", "huggingface_hub.utils", "datasets.config", "pip._internal.models.search_scope", "uv"
    _hooks.update(dict.fromkeys(_patched, "submarine_mirror"))
if "SUBMARINE_TORCH_LIMITS" in os.environ:
    _hooks["pip._internal.cli.main"] = "submarine_torch"
if "SUBMARINE_GPU_FRACTION" in os.environ:
    _hooks.update(dict.fromkeys(("torch.cuda", "tensorflow.python.eager.context"), "submarine_gpu_share"))
if "SUBMARINE_HOSTFILE" in os.environ and not _is_off():
    _refuse_separate_run()
if sys.version_info >= (3, 6) and "SUBMARINE_API" in os.environ and not _is_off():
    sys.meta_path.insert(0, _HookFinder())
    atexit.register(_list_missing_modules)
    # A .pth file runs before this one.
    if "ssl" in _hooks and "ssl" in sys.modules:
        _guarded("ssl", _connect, "ssl", sys.modules["ssl"])
    # The agent's value would override the CAs that a program sets on a requests session, and the hook replaces it.
    if os.environ.get("REQUESTS_CA_BUNDLE", "").endswith("/submarine-cas.pem"):
        del os.environ["REQUESTS_CA_BUNDLE"]
    # A child process may get another PYTHONPATH, and thus no hooks. It inherits this value, which os.environ does not show.
    _has_own_cas = "REQUESTS_CA_BUNDLE" in os.environ or "CURL_CA_BUNDLE" in os.environ
    if os.environ.get("SSL_CERT_FILE", "").endswith("/submarine-cas.pem") and not _has_own_cas:
        os.putenv("REQUESTS_CA_BUNDLE", os.environ["SSL_CERT_FILE"])
_run_hidden_module()
