"""Converts a Llama-architecture model with bfloat16 safetensors weights to a Q8_0 GGUF file.

Usage: convert.py MODEL_DIRECTORY OUTPUT_FILE

conda-forge's llama.cpp has no converter, and the one in its repository needs PyTorch.
"""

import json
import struct
import sys
from pathlib import Path

import gguf
import numpy as np


def read_tensors(file):
    """Yields each tensor's name and its values as float32. See https://github.com/huggingface/safetensors#format."""
    with open(file, "rb") as stream:
        (header_size,) = struct.unpack("<Q", stream.read(8))
        header = json.loads(stream.read(header_size))
        header.pop("__metadata__", None)
        for name, tensor in header.items():
            assert tensor["dtype"] == "BF16", tensor["dtype"]
            start, end = tensor["data_offsets"]
            stream.seek(8 + header_size + start)
            # A bfloat16 is the upper half of a float32.
            bits = np.frombuffer(stream.read(end - start), "<u2").astype("<u4") << 16
            yield name, bits.view("<f4").reshape(tensor["shape"])


def interleave(weights, heads):
    """Reorders each head's rows: transformers rotates two halves, and llama.cpp rotates adjacent pairs."""
    return weights.reshape(heads, 2, -1, weights.shape[-1]).swapaxes(1, 2).reshape(weights.shape)


def add_architecture(writer, config):
    writer.add_block_count(config["num_hidden_layers"])
    writer.add_context_length(config["max_position_embeddings"])
    writer.add_embedding_length(config["hidden_size"])
    writer.add_feed_forward_length(config["intermediate_size"])
    writer.add_head_count(config["num_attention_heads"])
    writer.add_head_count_kv(config["num_key_value_heads"])
    writer.add_layer_norm_rms_eps(config["rms_norm_eps"])
    # Transformers 5 saves this in rope_parameters.
    writer.add_rope_freq_base(config.get("rope_parameters", config)["rope_theta"])
    writer.add_rope_dimension_count(config["hidden_size"] // config["num_attention_heads"])
    writer.add_file_type(gguf.LlamaFileType.MOSTLY_Q8_0)
    writer.add_quantization_version(gguf.GGML_QUANT_VERSION)


def add_tokenizer(writer, directory):
    tokenizer = json.loads((directory / "tokenizer.json").read_text("utf-8"))
    added = {token["content"]: token["id"] for token in tokenizer["added_tokens"]}
    ids = {**tokenizer["model"]["vocab"], **added}
    tokens = sorted(ids, key=lambda token: ids[token])
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("smollm")
    writer.add_token_list(tokens)
    writer.add_token_types([gguf.TokenType.CONTROL if t in added else gguf.TokenType.NORMAL for t in tokens])
    gguf.SpecialVocab(directory, load_merges=True).add_to_gguf(writer)
    writer.add_add_bos_token(False)


def add_tensors(writer, tensors, config):
    names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"])
    quantization = gguf.GGMLQuantizationType.Q8_0
    for name, weights in tensors:
        if name.endswith("q_proj.weight"):
            weights = interleave(weights, config["num_attention_heads"])
        elif name.endswith("k_proj.weight"):
            weights = interleave(weights, config["num_key_value_heads"])
        name = names.get_name(name, try_suffixes=[".weight"])
        if weights.ndim == 1:
            writer.add_tensor(name, weights)
        else:
            writer.add_tensor(name, gguf.quants.quantize(weights, quantization), raw_dtype=quantization)


def write_model(output, directory, config, tensors):
    writer = gguf.GGUFWriter(output, "llama")
    add_architecture(writer, config)
    add_tokenizer(writer, directory)
    add_tensors(writer, tensors, config)
    save(writer)


def save(writer):
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_tensors_to_file()
    writer.close()


def main(directory, output):
    config = json.loads((directory / "config.json").read_text("utf-8"))
    write_model(output, directory, config, read_tensors(directory / "model.safetensors"))


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2])
