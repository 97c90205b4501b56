description: Compare scikit-learn models on a table by cross-validation, and register the best one.
parameters:
  - { name: data, type: data, required: true, description: A CSV or Parquet file or a directory of them }
  - { name: target, default: label, description: Column to predict }
  - { name: register_as, type: string, required: true, description: Name of the model in the registry }
  - name: task
    default: classification
    choices: [classification, regression]
    description: Classifiers are ranked by balanced accuracy, and regressors by R²
  - { name: folds, type: integer, default: 5, description: Number of cross-validation folds }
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
  resources: cpu=2, memory=4Gi
  steps:
    - name: search
      outputs: [model]
      command:
        [python, search.py, '--data={{data}}', '--target={{target}}', '--task={{task}}', '--folds={{folds}}']
    - { name: register, type: register, from: search/model, model: '{{register_as}}' }
