"""Loads the weights of a model, a checkpoint or a PEFT adapter."""

from __future__ import annotations

import json
import re
import tempfile
from argparse import Namespace
from pathlib import Path
from typing import Any

import torch
import transformers

from model_server import Refusal

WEIGHTS = re.compile(r"\.(safetensors|bin)(\.index\.json)?$")
TOKENIZER = re.compile(r"token|vocab|merges|\.(model|spm)$")
HEAD = re.compile(r"(^|\.)(classifier|score|qa_outputs|lm_head|cls)\.")
LABELS = re.compile(r"\.(classifier|score|out_proj)\.weight$")


class Model:
    def __init__(self, options: Namespace) -> None:
        if options.gpus and not torch.cuda.is_available():
            raise Refusal(f"PyTorch {torch.__version__} cannot use this GPU. Use an --environment with a build for it.")
        self.gpu_fraction = options.gpu_fraction
        # With a device map, the weights never fill host memory. It needs Accelerate.
        is_mapped = options.gpus > 1 or (options.gpus and transformers.utils.is_accelerate_available())
        self.device_map = {"device_map": "auto" if options.gpus > 1 else "cuda:0"} if is_mapped else {}
        self.gpus, self.task, self.base = options.gpus, options.task, options.base
        self.device = "cuda" if options.gpus else "cpu"
        self.trust = {"trust_remote_code": options.trust_remote_code}
        # The arguments of a pipeline. A model with a device map has its devices already.
        self.placement = {**self.trust, **({} if self.device_map else {"device": self.device})}
        self.is_adapter = Path(options.model, "adapter_config.json").exists()
        if self.is_adapter and not self.base:
            raise Refusal("The model is an adapter, and has no base model. Add --base-model.")
        self.path = str(with_base(Path(options.model), Path(self.base)) if self.base else Path(options.model).resolve())
        # Transformers 5 renamed this argument, and made "auto" its default.
        name = "torch_dtype" if transformers.__version__.startswith("4.") else "dtype"
        self.dtype = {} if options.dtype == "auto" else {name: getattr(torch, options.dtype)}

    def limit_memory(self) -> None:
        """Opens the GPUs, so only the process that loads the weights may call it."""
        for index in range(self.gpus if self.gpu_fraction else 0):
            torch.cuda.set_per_process_memory_fraction(self.gpu_fraction, index)

    def config(self) -> Any:
        return transformers.AutoConfig.from_pretrained(self.path, **self.trust)

    def check_tokenizer(self) -> None:
        """Without its files, Transformers would create a tokenizer that knows no word."""
        if not any(TOKENIZER.search(file.name) for file in Path(self.path).rglob("*")):
            raise Refusal("The model has no tokenizer. Save the tokenizer with it, or add --base-model.")

    def tokenizer(self) -> Any:
        self.check_tokenizer()
        return transformers.AutoTokenizer.from_pretrained(self.path, **self.trust)

    def feature_extractor(self) -> Any:
        return transformers.AutoFeatureExtractor.from_pretrained(self.path, **self.trust)

    def load(self, *heads: str) -> torch.nn.Module:
        """Returns the model on its device, with the first of the classes AutoModel<head> that fits its architecture."""
        config = self.config()
        classes = [getattr(transformers, f"AutoModel{head}", None) for head in heads]
        remote = getattr(config, "auto_map", None) or {}
        fitting = [one for one in classes if one and (type(config) in one._model_mapping or one.__name__ in remote)]
        if not fitting:
            raise Refusal(f"The architecture {config.model_type} cannot do the task {self.task}. Check --task.")
        saved = adapter_shapes(self.path) if self.is_adapter else {}
        # An adapter does not record its number of labels.
        labels = [shape[0] for name, shape in saved.items() if LABELS.search(name)]
        if labels and labels[-1] != config.num_labels:
            config.num_labels = labels[-1]
        model, report = fitting[0].from_pretrained(
            self.base if self.is_adapter else self.path,
            config=config,
            output_loading_info=True,
            ignore_mismatched_sizes=bool(labels),
            **self.device_map,
            **self.dtype,
            **self.trust,
        )
        # Transformers only warns about these, and the answers would be random.
        missing = [key for key in report["missing_keys"] if HEAD.search(key) and not any(key in one for one in saved)]
        if missing:
            raise Refusal(f"The model has no weights for {min(missing)}, so it cannot do {self.task}. Check --task.")
        if not self.gpus and model.dtype != torch.float32:
            print(f"The model uses {model.dtype}. On many CPUs, `-- --dtype float32` is faster, with twice the memory.")
        if self.is_adapter:
            model = self._with_adapter(model, saved)
        return (model if self.device_map else model.to(self.device)).eval()

    def _with_adapter(self, model, saved):
        from peft import PeftModel

        # Training may have added tokens.
        for name, shape in saved.items():
            if re.search(r"\.(embed_tokens|wte|word_embeddings)(\.base_layer)?\.weight$", name):
                model.resize_token_embeddings(shape[0])
        return PeftModel.from_pretrained(model, self.path)


def adapter_shapes(path: str) -> dict[str, torch.Size]:
    from peft import load_peft_weights

    return {name: tensor.shape for name, tensor in load_peft_weights(path, device="cpu").items()}


def with_base(model: Path, base: Path) -> Path:
    """Returns a directory with links to the model's files, and to those of the base model that it lacks."""
    own = {file.name: file for file in model.iterdir()}
    has_tokenizer = "tokenizer_config.json" in own
    inherited = {
        file.name: file
        for file in base.iterdir()
        if ("adapter_config.json" in own or not WEIGHTS.search(file.name))
        and not (has_tokenizer and (TOKENIZER.search(file.name) or file.name.startswith("chat_template")))
    }
    directory = Path(tempfile.mkdtemp(prefix="model-"))
    for name, file in {**inherited, **own}.items():
        if name == "adapter_config.json":
            config = {**json.loads(file.read_text()), "base_model_name_or_path": str(base.resolve()), "revision": None}
            (directory / name).write_text(json.dumps(config))
        else:
            (directory / name).symlink_to(file.resolve())
    return directory
