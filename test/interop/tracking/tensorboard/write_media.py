"""Writes media with the real writer that the argument names, and prints TensorBoard's reading of it as a JSON list."""

import hashlib
import json
import os
import sys

import numpy as np
from tensorboard.backend.event_processing.plugin_event_accumulator import EventAccumulator
from tensorboard.util.tensor_util import make_ndarray

random = np.random.default_rng(0)


def with_summary_writer(writer):
    for step in range(3):
        writer.add_scalar("loss", 1 / (step + 1), step)
        writer.add_image("samples/噪声", random.random((3, 500, 500)), step)
        writer.add_images("batch", random.random((4, 3, 8, 8)), step)
        writer.add_text("note", f"**step** {step} ✓", step)
        writer.add_histogram("weights", random.normal(size=200_000), step)
        writer.add_histogram("auto", random.normal(size=500) + step, step, bins="auto")
        writer.add_histogram("zeros", np.zeros(10), step)
        writer.add_histogram("huge", np.array([-1e19, 0, 3e18]), step)
        if sys.argv[1] == "torch":  # tensorboardX needs libsndfile for audio.
            writer.add_audio("tone", np.sin(np.arange(8000) / (step + 2)), step, 8000)
    writer.add_pr_curve("curve", np.array([0, 1]), np.array([0.2, 0.9]), 0)
    writer.close()


def with_tensorflow():
    import tensorflow as tf

    with tf.summary.create_file_writer("logs/train").as_default():
        for step in range(3):
            tf.summary.image("samples", random.random((2, 8, 8, 3)), step)
            tf.summary.audio("tone", random.random((2, 800, 1)).astype("float32"), 8000, step)
            tf.summary.text("note", f"step {step} ✓", step)
            tf.summary.text("grid", [["a", "b"], ["c", "d"]], step)
            tf.summary.histogram("weights", random.normal(size=1000), step)
            tf.summary.histogram("ones", np.ones(10), step)
    model = tf.keras.Sequential([tf.keras.Input((4,)), tf.keras.layers.Dense(3)])
    model.compile(loss="mse")
    callback = tf.keras.callbacks.TensorBoard("logs", histogram_freq=1, write_images=True)
    model.fit(random.random((8, 4)), random.random((8, 3)), epochs=2, verbose=0, callbacks=[callback])


if sys.argv[1] == "tensorflow":
    with_tensorflow()
else:
    with_summary_writer(
        __import__(sys.argv[1].replace("torch", "torch.utils.tensorboard"), fromlist=["_"]).SummaryWriter("logs")
    )


def digests(contents):
    return [hashlib.sha256(one).hexdigest() for one in contents]


VIEWS = {
    "images": lambda array: {"type": "image", "files": digests(array[2:])},
    "audio": lambda array: {"type": "audio", "files": digests(array)},
    "text": lambda array: {"type": "text", "text": b"\n".join(map(b" | ".join, np.atleast_2d(array))).decode()},
    "histograms": lambda array: {
        "type": "histogram",
        "edges": [*array[:, 0].tolist(), array[-1, 1].item()],
        "counts": array[:, 2].tolist(),
    },
}
directory = "logs/train" if os.path.isdir("logs/train") else "logs"
events = EventAccumulator(directory, size_guidance={"tensors": 0}).Reload()
print(
    json.dumps(
        [
            {"tag": tag, "step": one.step, "media": view(make_ndarray(one.tensor_proto))}
            for plugin, view in VIEWS.items()
            if plugin in events.ActivePlugins()
            for tag in events.PluginTagToContent(plugin)
            for one in events.Tensors(tag)
        ]
    )
)
