"""Trains DeepFM (https://arxiv.org/abs/1703.04247) on lines of the form `LABEL INDEX:VALUE INDEX:VALUE ...`."""

import argparse
import json
import os
import sys
from pathlib import Path
from urllib.parse import urlsplit

import fsspec
import keras
import submarine
import tensorflow as tf

METRICS = {
    "auc": keras.metrics.AUC,
    "accuracy": keras.metrics.BinaryAccuracy,
    "logloss": keras.metrics.BinaryCrossentropy,
}

parser = argparse.ArgumentParser(description=__doc__)
for option in ("--train-data", "--valid-data", "--test-data"):
    parser.add_argument(option, nargs="*")
for option in ("--batch-size", "--field-size", "--epochs", "--feature-size", "--embedding-size"):
    parser.add_argument(option, type=int)
parser.add_argument("--learning-rate", type=float)
parser.add_argument("--format", choices=["libsvm"])
parser.add_argument("--metric", choices=METRICS)
parser.add_argument("--save-model-dir")
args = parser.parse_args()
destination = urlsplit(args.save_model_dir)
if destination.scheme not in ("", "hdfs", "s3"):
    sys.exit(f"Cannot save to {args.save_model_dir}. Use an hdfs:// or s3:// URL, or a directory.")


def parse(lines):
    """Returns indices and values of shape (rows, fields), padded with zeros, and labels of shape (rows, 1)."""
    words = tf.strings.split(tf.strings.regex_replace(lines, ":", " "))
    width = 1 + 2 * args.field_size
    tf.debugging.assert_less_equal(words.row_lengths(), tf.cast(width, tf.int64), "Raise training.field_size.")
    numbers = tf.strings.to_number(words, tf.float64).to_tensor(shape=[None, width])
    indices, values = tf.cast(numbers[:, 1::2], tf.int32), tf.cast(numbers[:, 2::2], tf.float32)
    tf.debugging.assert_less_equal(indices, args.feature_size, "Raise training.feature_size.")
    return (indices, values), tf.cast(numbers[:, :1] > 0, tf.float32)


def read(locations):
    files = [file for path in map(Path, locations) for file in (path, *sorted(path.rglob("[!._]*"))) if file.is_file()]
    if not files:
        sys.exit(f"No files found in {', '.join(locations)}.")
    lines = tf.data.TextLineDataset([str(file) for file in files]).filter(lambda line: line != "")
    # All workers read the same batches, and each takes its part. This works with any number of files.
    options = tf.data.Options()
    options.experimental_distribute.auto_shard_policy = tf.data.experimental.AutoShardPolicy.DATA
    return lines.shuffle(100_000, seed=0).batch(args.batch_size).map(parse).prefetch(2).with_options(options)


def build_model():
    layers, ops = keras.layers, keras.ops
    indices = keras.Input([args.field_size], dtype="int32", name="indices")
    values = keras.Input([args.field_size], name="values")

    def embed(size):
        return layers.Embedding(args.feature_size + 1, size)(indices) * ops.expand_dims(values, -1)

    linear = ops.sum(embed(1), axis=1)
    vectors = embed(args.embedding_size)
    pairs = 0.5 * ops.sum(ops.sum(vectors, axis=1) ** 2 - ops.sum(vectors**2, axis=1), axis=1, keepdims=True)
    deep = layers.Flatten()(vectors)
    for _ in range(3):
        deep = layers.Dropout(0.5)(layers.Dense(400, activation="relu")(deep))
    return keras.Model((indices, values), layers.Activation("sigmoid")(linear + pairs + layers.Dense(1)(deep)))


@tf.function(reduce_retracing=True)
def train_step(batch):
    def on_replica(features, labels):
        with tf.GradientTape() as tape:
            total = tf.reduce_sum(keras.losses.binary_crossentropy(labels, model(features, training=True)))
            loss = total / args.batch_size
        optimizer.apply(tape.gradient(loss, model.trainable_weights), model.trainable_weights)
        return tf.stack([total, tf.cast(tf.size(labels), tf.float32)])

    return strategy.reduce("SUM", strategy.run(on_replica, batch), axis=None)


def evaluate(data):
    metric = METRICS[args.metric]()
    for features, labels in data:
        metric.update_state(labels, model(features))
    return float(metric.result())


def save():
    file = Path(os.environ["SUBMARINE_OUTPUT"], "model" if destination.scheme else args.save_model_dir, "model.keras")
    file.parent.mkdir(parents=True, exist_ok=True)
    model.save(file)
    # `submarine serve` installs these.
    file.with_name("requirements-serving.txt").write_text(f"keras=={keras.__version__}\ntensorflow=={tf.__version__}\n")
    if destination.scheme == "s3":
        fsspec.filesystem("s3").put_file(file, os.path.join(args.save_model_dir, file.name))
    elif destination.scheme == "hdfs":
        server, token = urlsplit(os.environ["WEBHDFS_URL"]), os.getenv("WEBHDFS_TOKEN")
        login = {"token": token} if token else {"user": os.environ["HADOOP_USER_NAME"]}
        tls = {"use_https": server.scheme == "https", "session_verify": os.getenv("WEBHDFS_CA", True)}
        port = server.port or (443 if tls["use_https"] else 80)
        hdfs = fsspec.filesystem("webhdfs", host=server.hostname, port=port, **login, **tls)
        hdfs.put_file(file, os.path.join(destination.path, file.name))


workers = json.loads(os.getenv("TF_CONFIG", "{}")).get("cluster", {}).get("worker", [])
strategy = tf.distribute.MultiWorkerMirroredStrategy() if len(workers) > 1 else tf.distribute.MirroredStrategy()
is_chief = os.getenv("SUBMARINE_RANK", "0") == "0"
with strategy.scope():
    model = build_model()
    optimizer = keras.optimizers.Adam(args.learning_rate)
    optimizer.build(model.trainable_weights)
if is_chief:
    submarine.log_params({**vars(args), "replicas": strategy.num_replicas_in_sync})

training, validation = strategy.experimental_distribute_dataset(read(args.train_data)), read(args.valid_data)
for epoch in range(1, args.epochs + 1):
    total, rows = sum(train_step(batch).numpy().astype(float) for batch in training)
    if is_chief:
        metrics = {"train/loss": float(total / rows), f"val/{args.metric}": evaluate(validation)}
        submarine.log_metrics(metrics, step=epoch)
        print(f"Epoch {epoch}, {rows:.0f} rows: {metrics}")
if is_chief:
    save()
    if args.test_data:
        submarine.log_metric(f"test/{args.metric}", evaluate(read(args.test_data)))
# The workers wait for the chief, which would take their exit for a failure.
strategy.reduce("SUM", strategy.run(tf.function(lambda: tf.constant(1.0))), axis=None)
