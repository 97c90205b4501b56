"""Writes what the installed vLLM and Transformers support to a file. Usage: supported.py supported.json"""

import json
import sys

import transformers
import vllm
from transformers.models.auto import configuration_auto, modeling_auto
from vllm.model_executor.layers.quantization import QUANTIZATION_METHODS
from vllm.model_executor.models import interfaces, interfaces_base, registry


def line(names):
    return " ".join(sorted(set(names)))


def model_types(kind):
    return line(getattr(modeling_auto, f"MODEL_FOR_{kind}_MAPPING_NAMES"))


def generators():
    """Yields the name and class of each architecture that generates text. Drafts for speculative decoding are left out."""
    names = {*registry._TEXT_GENERATION_MODELS, *registry._MULTIMODAL_MODELS, *registry._TRANSFORMERS_SUPPORTED_MODELS}
    for name in names:
        try:
            model = registry.ModelRegistry.models[name].load_model_cls()
        except Exception as error:  # Some modules need a GPU or a further package to be imported.
            print(f"{name}: {error!r}", file=sys.stderr)
            yield name, None
            continue
        # Without a GPU, some generators are only stubs, so the others are excluded by what they are.
        if not interfaces_base.is_pooling_model(model) and not getattr(model, "supports_transcription_only", False):
            yield name, model


found = dict(generators())
poolers = {*registry._EMBEDDING_MODELS, *registry._SEQUENCE_CLASSIFICATION_MODELS}
classes = {name: registry.ModelRegistry._try_load_model_cls(name) for name in poolers} | found
supported = {
    "transformers": {
        "version": transformers.__version__,
        "all": line(configuration_auto.CONFIG_MAPPING_NAMES),
        "speech": model_types("SPEECH_SEQ_2_SEQ"),
        "image_to_text": model_types("IMAGE_TEXT_TO_TEXT"),
        "text_to_text": model_types("SEQ_TO_SEQ_CAUSAL_LM"),
        "image_and_text": model_types("ZERO_SHOT_IMAGE_CLASSIFICATION"),
        "image": model_types("IMAGE"),
    },
    "vllm": {
        "version": vllm.__version__,
        "generation": line(found),
        "lora": line(name for name, model in found.items() if model and interfaces.supports_lora(model)),
        "no_pipeline": line(name for name, model in classes.items() if model and not interfaces.supports_pp(model)),
        "embedding": line(registry._EMBEDDING_MODELS),
        "reranking": line(registry._SEQUENCE_CLASSIFICATION_MODELS),
        "quantization": line(QUANTIZATION_METHODS),
    },
}
with open(sys.argv[1], "w") as file:
    print(json.dumps(supported, indent=2), file=file)
