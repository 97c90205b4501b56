"""Converts SmolVLM to a GGUF model, and writes its projector beside it.

Usage: convert_vision.py MODEL_DIRECTORY OUTPUT_DIRECTORY
"""

import json
import sys
from pathlib import Path

import convert
import gguf


def projector(file, config, tensors):
    vision = config["vision_config"]
    writer = gguf.GGUFWriter(file, "clip")
    writer.add_type(gguf.GGUFType.MMPROJ)
    writer.add_clip_has_vision_encoder(True)
    writer.add_clip_projector_type("idefics3")
    settings = {
        "projection_dim": config["text_config"]["hidden_size"],
        # The model's own 17 tiles of 512 pixels would take many minutes on one CPU.
        "image_size": 256,
        "preproc_image_size": 256,
        "patch_size": vision["patch_size"],
        "embedding_length": vision["hidden_size"],
        "feed_forward_length": vision["intermediate_size"],
        "block_count": vision["num_hidden_layers"],
        "head_count": vision["num_attention_heads"],
        "attention_layernorm_eps": vision["layer_norm_eps"],
        "projector_scale_factor": config["scale_factor"],
        "image_mean": [0.5] * 3,
        "image_std": [0.5] * 3,
        "use_gelu": True,
    }
    for name, value in settings.items():
        getattr(writer, f"add_vision_{name}")(value)
    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.MMPROJ, vision["num_hidden_layers"])
    for name, weights in tensors:
        if "position_embedding" in name:
            weights = weights.reshape(16, 2, 16, 2, -1).mean((1, 3)).reshape(256, -1)
        kind = "<f2" if weights.ndim == 2 and "embedding" not in name else "<f4"
        writer.add_tensor(names.get_name(name, try_suffixes=[".weight", ".bias"]), weights.astype(kind))
    convert.save(writer)


source, output = map(Path, sys.argv[1:])
output.mkdir(exist_ok=True)
config = json.loads((source / "config.json").read_text("utf-8"))
tensors = list(convert.read_tensors(source / "model.safetensors"))
image_parts = ("model.vision_model.", "model.connector.")
projector(output / "mmproj-F16.gguf", config, [one for one in tensors if one[0].startswith(image_parts)])
text = [(name.replace("text_model.", ""), weights) for name, weights in tensors if not name.startswith(image_parts)]
convert.write_model(output / "SmolVLM-Q8_0.gguf", source, config["text_config"], text)
