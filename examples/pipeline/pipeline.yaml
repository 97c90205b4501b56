name: wine
type: pipeline
resources: cpu=1, memory=512Mi
steps:
  - name: split
    command: python split.py
  - name: train
    needs: [split]
    command: python train.py /inputs/split/train.npz
    outputs: [model.joblib]
  - name: validate
    needs: [split, train]
    command: python validate.py /inputs/train/model.joblib /inputs/split/test.npz
  - name: register
    type: register
    needs: [validate]
    from: train/model.joblib
    model: wine
    aliases: [candidate]
