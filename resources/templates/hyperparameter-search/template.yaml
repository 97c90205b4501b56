description: Run your own command with different hyperparameters, and find the best values.
parameters:
  - name: command
    type: list
    required: true
    description: 'The program and its arguments, such as ["python", "train.py", "--lr={{lr}}"]'
  - name: space
    type: list
    required: true
    description: 'The distributions to search, such as ["lr=loguniform:1e-5:1e-1", "layers=int:1:4"]'
  - { name: minimize, type: string, description: 'Metric to minimize, such as val/loss' }
  - { name: maximize, type: string, description: Metric to maximize instead }
  - { name: algorithm, default: random, choices: [random, grid, tpe], description: Search algorithm }
  - { name: trials, type: integer, description: 'Number of trials. The default is 20, or the whole grid.' }
  - { name: parallel, type: integer, default: 4, description: Trials that run at a time }
  - { name: early_stopping, default: false, description: Stop poor trials with ASHA }
experiment:
  command: ['{{command}}']
  sweep:
    parameters: ['{{space}}']
    minimize: '{{minimize}}'
    maximize: '{{maximize}}'
    algorithm: '{{algorithm}}'
    trials: '{{trials}}'
    parallel: '{{parallel}}'
    early_stopping: '{{early_stopping}}'
