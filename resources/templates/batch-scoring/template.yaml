description: Apply a scikit-learn model to a table, and save the rows with their predictions.
parameters:
  - { name: model, type: data, required: true, description: 'A pickled model, such as model://NAME' }
  - { name: data, type: data, required: true, description: A CSV or Parquet file or a directory of them }
experiment:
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
  command: [python, score.py, '--model={{model}}', '--data={{data}}']
