description: Split a table, prepare its features with Spark, train a binary XGBoost classifier, and validate it.
parameters:
  - { name: data, type: data, required: true, description: A CSV or Parquet file or a directory of them }
  - { name: target, default: label, description: Column to predict. Its values must be 0 and 1. }
  - { name: rounds, type: integer, default: 100, description: Number of boosting rounds }
  - { name: max_depth, type: integer, default: 6, description: Maximum depth of a tree }
  - { name: learning_rate, default: 0.1, description: Learning rate }
  - { name: min_auc, default: 0.6, description: Validation fails if the AUC on the test rows is lower }
experiment:
  type: pipeline
  environment: { image: 'debian:12-slim' }
  kernel:
    channels: [conda-forge]
    dependencies:
      - python=3.12
      - scikit-learn=1.9.1
      - xgboost=3.4.2=cpu*
      - pandas
      - pyarrow
      - pyspark=4.1.2
      - openjdk=17
  resources: cpu=2, memory=4Gi
  steps:
    - name: split
      command: [python, split.py, '--data={{data}}', '--target={{target}}']
    - name: etl
      type: spark
      needs: [split]
      command: [spark-submit, etl.py]
    - name: train
      needs: [etl]
      outputs: [model]
      command:
        - python
        - train_xgboost.py
        - --rounds={{rounds}}
        - --max-depth={{max_depth}}
        - --learning-rate={{learning_rate}}
    - name: validate
      needs: [train]
      command: [python, validate.py, '--min-auc={{min_auc}}']
