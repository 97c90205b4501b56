"""Converts a BERT embedding model or cross-encoder to a GGUF file with the keys that llama.cpp's converter writes.

Usage: convert_bert.py MODEL_DIRECTORY OUTPUT_FILE
"""

import json
import struct
import sys
from pathlib import Path

import gguf
import numpy as np

directory = Path(sys.argv[1])
config = json.loads((directory / "config.json").read_text())
is_reranker = config["architectures"] == ["BertForSequenceClassification"]
writer = gguf.GGUFWriter(sys.argv[2], "bert")
writer.add_block_count(config["num_hidden_layers"])
writer.add_context_length(config["max_position_embeddings"])
writer.add_embedding_length(config["hidden_size"])
writer.add_feed_forward_length(config["intermediate_size"])
writer.add_head_count(config["num_attention_heads"])
writer.add_layer_norm_eps(config["layer_norm_eps"])
writer.add_causal_attention(False)
if not is_reranker:
    writer.add_pooling_type(gguf.PoolingType.MEAN)

# llama.cpp marks the start of a word, where WordPiece marks its continuation.
words = (directory / "vocab.txt").read_text("utf-8").rstrip("\n").split("\n")
is_special = [len(word) > 1 and word[0] == "[" for word in words]
writer.add_tokenizer_model("bert")
writer.add_token_type_count(2)
writer.add_token_list([w if special else w[2:] if w[:2] == "##" else f"▁{w}" for w, special in zip(words, is_special)])
writer.add_token_types([gguf.TokenType.CONTROL if special else gguf.TokenType.NORMAL for special in is_special])
writer.add_bos_token_id(words.index("[CLS]"))
writer.add_eos_token_id(words.index("[SEP]"))
writer.add_sep_token_id(words.index("[SEP]"))

data = (directory / "model.safetensors").read_bytes()
(size,) = struct.unpack("<Q", data[:8])
names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.BERT, config["num_hidden_layers"])
for name, tensor in json.loads(data[8 : 8 + size]).items():
    name = name.removeprefix("bert.").replace("classifier", "classifier.out_proj").replace("pooler", "classifier")
    if tensor.get("dtype") == "F32" and (is_reranker or not name.startswith("classifier")):
        start, end = (8 + size + offset for offset in tensor["data_offsets"])
        weights = np.frombuffer(data[start:end], "<f4").reshape(tensor["shape"])
        writer.add_tensor(names.get_name(name, try_suffixes=[".weight", ".bias"]), weights)
writer.write_header_to_file()
writer.write_kv_data_to_file()
writer.write_tensors_to_file()
writer.close()
