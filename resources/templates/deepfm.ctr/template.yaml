description: Train a DeepFM model for click-through rate (CTR) prediction with TensorFlow, on one node or several.
parameters:
  - { name: input.train_data, type: data, required: true, description: Training files or directories }
  - { name: input.valid_data, type: data, required: true, description: Data to evaluate after each epoch }
  - { name: input.test_data, type: data, default: [], description: Data to evaluate at the end }
  - { name: input.type, default: libsvm, choices: [libsvm], description: Format of the data }
  - name: output.save_model_dir
    type: string
    required: true
    description: An hdfs:// or s3:// URL, or a directory in the outputs, such as "model"
  - { name: output.metric, default: auc, choices: [auc, accuracy, logloss], description: Metric to report }
  - { name: training.batch_size, type: integer, default: 32, description: Rows per step over all workers }
  - { name: training.field_size, type: integer, required: true, description: Maximum features in a row }
  - { name: training.num_epochs, type: integer, default: 3, description: Number of epochs }
  - { name: training.feature_size, type: integer, required: true, description: Highest feature index }
  - { name: training.embedding_size, type: integer, default: 10, description: Length of an embedding }
  - { name: training.learning_rate, default: 0.001, description: Learning rate }
  - { name: training.workers, type: integer, default: 1, description: Number of nodes to train on }
experiment:
  type: distributed-tf
  nodes: '{{training.workers}}'
  environment: { image: 'debian:12-slim' }
  kernel:
    channels: [conda-forge]
    dependencies:
      - python=3.12
      - tensorflow=2.19.1
      - fsspec
      - requests
      - s3fs
  resources: cpu=2, memory=4Gi
  command:
    - python
    - train.py
    - --train-data
    - '{{input.train_data}}'
    - --valid-data
    - '{{input.valid_data}}'
    - --test-data
    - '{{input.test_data}}'
    - --format={{input.type}}
    - --save-model-dir={{output.save_model_dir}}
    - --metric={{output.metric}}
    - --batch-size={{training.batch_size}}
    - --field-size={{training.field_size}}
    - --epochs={{training.num_epochs}}
    - --feature-size={{training.feature_size}}
    - --embedding-size={{training.embedding_size}}
    - --learning-rate={{training.learning_rate}}
