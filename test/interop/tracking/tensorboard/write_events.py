"""Writes event files with real writers, and prints TensorBoard's reading of them as {DIRECTORY:TAG: [[step, value, ms]]}."""

import json
import math
import os

import numpy as np
import tensorboardX
from tensorboard.backend.event_processing.plugin_event_accumulator import EventAccumulator
from tensorboard.compat.proto.event_pb2 import Event
from tensorboard.plugins.scalar.metadata import create_summary_metadata
from tensorboard.summary.writer.event_file_writer import EventFileWriter
from tensorboard.util.tensor_util import make_ndarray, make_tensor_proto
from torch.utils.tensorboard import SummaryWriter

VALUES = [0.1, 0, -2.5, 6e-8, math.nan, math.inf, -math.inf]

for name, writer in [("torch", SummaryWriter("torch")), ("x", tensorboardX.SummaryWriter("x"))]:
    writer.add_image("noise", np.random.rand(3, 500, 500))
    writer.add_text("note", "hello")
    for step in range(6000):
        writer.add_scalar("train/损失", 1 / (step + 1), step)
    for step, value in enumerate(VALUES):
        writer.add_scalar("special", value, (step - 1) * 2**40)
        writer.add_scalars("top/k", {"one": value, "five": step}, step)
        if name == "torch":
            writer.add_scalar("double", value, step, new_style=True, double_precision=True)
    writer.add_hparams({"lr": 0.1, "net": "mlp"}, {"best": 0.5})
    writer.close()

# As TensorFlow 2 writes them: tensors, with their metadata only the first time.
for split in ["train", "validation"]:
    writer = EventFileWriter(f"keras/{split}")
    for step, value in enumerate(VALUES):
        event = Event(wall_time=1700000000.25 + step, step=step)
        for dtype in ["float16", "float32", "float64", "int32", "int64"]:
            array = np.array(step - 3 if "int" in dtype else value, dtype)
            tensor = make_tensor_proto(array)
            if split == "train":
                tensor = type(tensor)(dtype=tensor.dtype, tensor_content=array.tobytes())
            event.summary.value.add(
                tag=dtype, tensor=tensor, metadata=None if step else create_summary_metadata("", "")
            )
        event.summary.value.add(tag="no plugin", tensor=make_tensor_proto(1.0))
        writer.add_event(event)
    writer.close()

for name, damage in [
    ("truncated", lambda data: data[:-5]),
    ("corrupt", lambda data: data[:-200] + b"??" + data[-198:]),
]:
    with SummaryWriter(name) as writer:
        for step in range(10):
            writer.add_scalar("loss", step, step)
    (entry,) = os.scandir(name)
    data = open(entry, "rb").read()
    open(entry, "wb").write(damage(data))

series = {}
for directory, _, files in os.walk("."):
    if files:
        events = EventAccumulator(directory, size_guidance={"tensors": 0}).Reload()
        for tag in events.PluginTagToContent("scalars"):
            series[f"{directory[2:]}:{tag}"] = [
                [one.step, json.dumps(make_ndarray(one.tensor_proto).item()), math.floor(one.wall_time * 1000 + 0.5)]
                for one in events.Tensors(tag)
            ]
print(json.dumps(series))
