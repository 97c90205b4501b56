"""Writes a GGUF model that has the tensors of a real one, quantized as Q4_K_M, and prints the paths of its files.

The weights are zeros in a sparse file, or random. The figures are those of each model's config.json.
"""

import argparse
import itertools
import math
import os
import string

import gguf
import numpy as np
from gguf import GGMLQuantizationType as Type

FIELDS = "architecture layers width feed_forward heads kv_heads head_size vocabulary context metadata".split()
WINDOW = "attention.sliding_window"
LATENT = {
    "attention.key_length": 576,
    "attention.value_length": 512,
    "attention.key_length_mla": 192,
    "attention.value_length_mla": 128,
    "attention.kv_lora_rank": 512,
    "rope.dimension_count": 64,
    "expert_shared_count": 2,
}
RECURRENT = {
    "ssm.conv_kernel": 4,
    "ssm.inner_size": 4096,
    "ssm.state_size": 128,
    "ssm.time_step_rank": 32,
    "ssm.group_count": 16,
    "rope.dimension_count": 64,
}
LFM_HEADS = [8 * (layer in (2, 5, 8, 10, 12, 14)) for layer in range(16)]


def experts(count, used):
    return {"expert_count": count, "expert_used_count": used}


SHAPES = {
    "llama-8b": ("llama", 32, 4096, 14336, 32, 8, 128, 128256, 131072, {}),
    "qwen-32b": ("qwen3", 64, 5120, 25600, 64, 8, 128, 151936, 40960, {}),
    "llama-70b": ("llama", 80, 8192, 28672, 64, 8, 128, 128256, 131072, {}),
    "gemma-270m": ("gemma3", 18, 640, 2048, 4, 1, 256, 262144, 32768, {WINDOW: 512}),
    "gemma-12b": ("gemma3", 48, 3840, 15360, 16, 8, 256, 262144, 131072, {WINDOW: 1024}),
    "qwen-30b-a3b": ("qwen3moe", 48, 2048, 768, 32, 4, 128, 151936, 40960, experts(128, 8)),
    "qwen-next-80b": ("qwen3next", 48, 2048, 512, 16, 2, 256, 151936, 262144, experts(512, 10) | RECURRENT),
    "deepseek-lite": ("deepseek2", 27, 2048, 1408, 16, 1, 128, 102400, 163840, experts(64, 6) | LATENT),
    "wide-cache": ("llama", 8, 32, 32, 128, 128, 128, 1024, 256, {}),
    "lfm-1b": ("lfm2", 16, 2048, 8192, 32, LFM_HEADS, 64, 65536, 128000, {"shortconv.l_cache": 3}),
}
CHAT_TEMPLATE = (
    "{% for message in messages %}<|im_start|>{{ message.role }}\n{{ message.content }}<|im_end|>\n{% endfor %}"
    "{% if add_generation_prompt %}<|im_start|>assistant\n{% endif %}"
)
# The byte offsets of the 16-bit scales in a block, with values that keep the weights near zero.
SCALES = {Type.Q4_K: {0: 1e-4, 2: 7.5e-4}, Type.Q6_K: {208: 1e-5}, Type.Q8_0: {0: 2e-4}}


def attention_tensors(model, layer):
    """Returns the dimensions of each tensor in ggml's order, which starts with the length of a row."""
    width, heads, size = model.width, model.heads, model.head_size
    kv_heads = model.kv_heads[layer] if isinstance(model.kv_heads, list) else model.kv_heads
    if not kv_heads:
        return {
            "shortconv.conv": [3, width],
            "shortconv.in_proj": [width, 3 * width],
            "shortconv.out_proj": [width] * 2,
        }
    if model.architecture == "qwen3next" and layer % 4 < 3:
        inputs = {"attn_qkv": [width, 8192], "attn_gate": [width, 4096], "ssm_ba": [width, 64], "ssm_conv1d": [4, 8192]}
        return inputs | {"ssm_dt.bias": [32], "ssm_a": [32], "ssm_norm": [128], "ssm_out": [4096, width]}
    tensors = {"attn_output": [heads * size, width]}
    if model.architecture == "deepseek2":
        tensors |= {"attn_q": [width, heads * 192], "attn_kv_a_mqa": [width, 576], "attn_kv_a_norm": [512]}
        return tensors | {"attn_k_b": [size, 512, heads], "attn_v_b": [512, size, heads]}
    if model.architecture != "llama":
        tensors |= {"attn_q_norm": [size], "attn_k_norm": [size]}
    tensors["attn_q"] = [width, heads * size * (2 if model.architecture == "qwen3next" else 1)]
    return tensors | {"attn_k": [width, kv_heads * size], "attn_v": [width, kv_heads * size]}


def feed_forward_tensors(model):
    def matrices(suffix, size, *count):
        up, down = [model.width, size, *count], [size, model.width, *count]
        return {f"ffn_gate{suffix}": up, f"ffn_up{suffix}": up, f"ffn_down{suffix}": down}

    count = model.metadata.get("expert_count")
    if not count:
        return matrices("", model.feed_forward)
    shared = {
        "deepseek2": matrices("_shexp", 2 * model.feed_forward),
        "qwen3next": matrices("_shexp", model.feed_forward) | {"ffn_gate_inp_shexp": [model.width]},
    }.get(model.architecture, {})
    return matrices("_exps", model.feed_forward, count) | shared | {"ffn_gate_inp": [model.width, count]}


def tensors_of(model):
    """Yields each tensor's name and dimensions, and whether Q4_K_M gives it 6 bits."""
    is_tied = model.architecture in ("gemma3", "lfm2")
    if not is_tied:
        yield "output.weight", [model.width, model.vocabulary], True
    yield "token_embd_norm.weight" if model.architecture == "lfm2" else "output_norm.weight", [model.width], False
    yield "token_embd.weight", [model.width, model.vocabulary], is_tied
    others = {"gemma3": ["ffn", "post_attention", "post_ffw"], "qwen3next": ["post_attention"]}
    norms = {f"{name}_norm": [model.width] for name in ["attn", *others.get(model.architecture, ["ffn"])]}
    eighth = model.layers // 8
    for layer in range(model.layers):
        is_precise = not eighth <= layer < 7 * model.layers // 8 or (layer - eighth) % 3 == 2
        for name, dimensions in (norms | attention_tensors(model, layer) | feed_forward_tensors(model)).items():
            suffix = "" if name in ("ssm_a", "ssm_dt.bias") else ".weight"
            yield f"blk.{layer}.{name}{suffix}", dimensions, is_precise and name.startswith(("attn_v", "ffn_down"))


def add_tensor(writer, name, dimensions, is_precise):
    if len(dimensions) == 1 or dimensions[0] % 32 or "gate_inp" in name:
        kind = Type.F32
    else:
        kind = Type.Q8_0 if dimensions[0] % 256 else Type.Q6_K if is_precise else Type.Q4_K
    values, size = gguf.GGML_QUANT_SIZES[kind]
    writer.add_tensor_info(name, dimensions[::-1], np.float32, math.prod(dimensions) // values * size, kind)


def add_metadata(writer, model):
    counts = {
        "block_count": model.layers,
        "context_length": model.context,
        "embedding_length": model.width,
        "feed_forward_length": model.feed_forward,
        "attention.head_count": model.heads,
        "attention.key_length": model.head_size,
        "attention.value_length": model.head_size,
    }
    if "expert_count" in model.metadata:
        writer.add_expert_feed_forward_length(model.feed_forward)
    for key, value in (counts | model.metadata).items():
        writer.add_uint32(f"{model.architecture}.{key}", value)
    writer.add_head_count_kv(model.kv_heads)
    writer.add_layer_norm_rms_eps(1e-5)
    writer.add_file_type(gguf.LlamaFileType.MOSTLY_Q4_K_M)


def add_tokenizer(writer, size):
    """Adds GPT-2's 256 characters for bytes, words of lowercase letters, and two control tokens."""
    characters = [chr(code) for code in [*range(33, 127), *range(161, 173), *range(174, 324)]]
    spellings = (itertools.product(string.ascii_lowercase, repeat=length) for length in (2, 3, 4))
    words = ["".join(letters) for letters in itertools.islice(itertools.chain(*spellings), size - 258)]
    writer.add_tokenizer_model("gpt2")
    writer.add_tokenizer_pre("qwen2")
    writer.add_token_list([*characters, *words, "<|im_start|>", "<|im_end|>"])
    writer.add_token_types([gguf.TokenType.NORMAL] * (size - 2) + [gguf.TokenType.CONTROL] * 2)
    writer.add_token_merges([f"{word[:-1]} {word[-1]}" for word in words])
    writer.add_bos_token_id(size - 2)
    writer.add_eos_token_id(size - 1)
    writer.add_add_bos_token(False)
    writer.add_chat_template(CHAT_TEMPLATE)


def write_random(stream, tensor, generator):
    if tensor.dtype == Type.F32:
        stream.write(np.ones(tensor.nbytes // 4, "<f4"))
        return
    size = gguf.GGML_QUANT_SIZES[tensor.dtype][1]
    for start in range(0, tensor.nbytes, 4096 * size):
        blocks = generator.random_raw(512 * size).view(np.uint8)[: tensor.nbytes - start].reshape(-1, size)
        for offset, scale in SCALES[tensor.dtype].items():
            blocks.view("<f2")[:, offset // 2] = scale
        stream.write(blocks)


def main(options):
    model = argparse.Namespace(**dict(zip(FIELDS, SHAPES[options.shape])))
    model.layers = options.layers or model.layers
    tensors = list(tensors_of(model))
    per_shard = math.ceil(len(tensors) / options.shards) if options.shards > 1 else 0
    writer = gguf.GGUFWriter(options.file, model.architecture, split_max_tensors=per_shard)
    add_metadata(writer, model)
    add_tokenizer(writer, model.vocabulary)
    for tensor in tensors:
        add_tensor(writer, *tensor)
    writer.write_header_to_file()
    writer.write_kv_data_to_file()
    writer.write_ti_data_to_file()
    generator = np.random.SFC64(0)
    for stream, shard in zip(writer.fout, writer.tensors):
        for tensor in shard.values():
            writer.write_padding(stream, stream.tell())
            if options.random:
                write_random(stream, tensor, generator)
            else:
                stream.seek(tensor.nbytes, os.SEEK_CUR)
        stream.truncate()
        print(stream.name)
    writer.close()


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("shape", choices=SHAPES)
    parser.add_argument("file")
    parser.add_argument("--random", action="store_true")
    parser.add_argument("--shards", type=int, default=1)
    parser.add_argument("--layers", type=int, default=0)
    main(parser.parse_args())
