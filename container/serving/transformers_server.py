"""Serves a Transformers, sentence-transformers, timm or PEFT model with its own library.

The variables MODEL_TASK, MODEL_BASE, MODEL_CONTEXT and MODEL_TRUST_REMOTE_CODE describe the model.
See docs/guide/serving-runtimes.md.
"""

import argparse
import os
import signal
import sys
import traceback

from model_server import PACKAGES, Refusal


def parse_options():
    parser = argparse.ArgumentParser(allow_abbrev=False)
    for option in ("--host", "--name", "--model"):
        parser.add_argument(option, default="")
    for option in ("--port", "--gpus"):
        parser.add_argument(option, type=int, default=0)
    parser.add_argument("--dtype", choices=["auto", "float32", "float16", "bfloat16"], default="auto")
    parser.add_argument("--truncate", action="store_true")
    options = parser.parse_args()
    options.task, options.base = os.environ.get("MODEL_TASK"), os.environ.get("MODEL_BASE")
    options.context = int(os.environ.get("MODEL_CONTEXT") or 0)
    options.gpu_fraction = float(os.environ.get("MODEL_GPU_FRACTION") or 0)
    options.trust_remote_code = os.environ.get("MODEL_TRUST_REMOTE_CODE") == "1"
    return options


def load(options):
    """Loads the model, and returns a function that serves it. Each task imports only the libraries that it needs."""
    from transformers_runtime.model import Model

    model = Model(options)
    if options.task in ("chat", "completion"):
        from transformers_runtime.chat import chat_server

        return chat_server(model, options)
    from transformers_runtime.http_server import Server

    model.limit_memory()
    if options.task in ("embedding", "reranking"):
        from transformers_runtime.embeddings import Embeddings, Reranking

        route = (Embeddings if options.task == "embedding" else Reranking)(model, options)
    elif options.task == "transcription":
        from transformers_runtime.transcription import Transcription

        route = Transcription(model)
    else:
        from transformers_runtime.invocations import Invocations

        route = Invocations(model, options)
    return Server(options, route).run


def explain(error):
    if isinstance(error, Refusal):
        return str(error)
    if isinstance(error, ModuleNotFoundError) and error.name:
        module = error.name.split(".")[0]
        package = PACKAGES.get(module, module.replace("_", "-"))
        return f"The Python package {package} is not installed. Add --with {package}."
    text = " ".join(str(error).split())
    if "trust_remote_code" in text:
        return "The model needs the Python code in its repository. If you trust it, add --trust-remote-code."
    if isinstance(error, ImportError):
        return f"A package is missing or too old. {text[:200]} Add it with --with PACKAGE."
    if "does not recognize this architecture" in text:
        return "This Transformers does not know the model's architecture. Use an --environment with a newer one."
    return f"Failed to load the model ({type(error).__name__}: {text[:200]}). Check its files and --task."


def main():
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(0))
    # Remote code may be in another repository than the model.
    if not options.trust_remote_code:
        os.environ.setdefault("HF_HUB_OFFLINE", "1")
        # A model's settings can ask sentence-transformers to unpickle arbitrary objects.
        os.environ["TORCH_FORCE_WEIGHTS_ONLY_LOAD"] = "1"
    os.environ.setdefault("HF_HUB_DISABLE_PROGRESS_BARS", "1")
    os.environ.setdefault("HF_HUB_DISABLE_TELEMETRY", "1")
    try:
        run = load(options)
    except Exception as error:
        traceback.print_exc()
        # The node reports the last line of this form as the reason.
        sys.exit(f"LoadError: {explain(error)}")
    print(f"Serving {options.name} for the task {options.task}.", flush=True)
    run()


if __name__ == "__main__":
    main()
