"""Between-graph training with a parameter server, which never exits by itself."""

import json
import os

import numpy as np
import tensorflow.compat.v1 as tf

tf.disable_eager_execution()
config = json.loads(os.environ["TF_CONFIG"])
cluster = tf.train.ClusterSpec(config["cluster"])
role, index = config["task"]["type"], config["task"]["index"]
server = tf.distribute.Server(cluster, job_name=role, task_index=index)
if role == "ps":
    server.join()

with tf.device(tf.train.replica_device_setter(cluster=cluster, worker_device=f"/job:{role}/task:{index}")):
    weight = tf.Variable(0.0)
    x = tf.placeholder(tf.float32)
    step = tf.train.GradientDescentOptimizer(0.1).minimize(tf.reduce_mean((weight * x - 3 * x) ** 2))
with tf.train.MonitoredTrainingSession(master=server.target, is_chief=index == 0) as session:
    for _ in range(100):
        session.run(step, {x: np.random.randn(32)})
    print(f"weight {session.run(weight):.2f} on {weight.device}")
