description: Fine-tune a Vision Transformer or another image model to classify images.
parameters:
  - { name: data, type: data, required: true, description: A directory with one subdirectory per label }
  - name: model
    type: data
    default: google/vit-base-patch16-224
    description: A Hugging Face name, or model://NAME
  - { name: epochs, type: integer, default: 3, description: Number of epochs }
  - { name: batch_size, type: integer, default: 16, description: Examples per step }
  - { name: learning_rate, default: 0.00005, description: Peak learning rate }
experiment:
  environment: { image: 'debian:12-slim' }
  kernel:
    channels: [conda-forge]
    dependencies:
      - python=3.13
      # This release has a build for CUDA 12.9, which runs on Maxwell to Blackwell with driver 525 or newer.
      - pytorch=2.10.0
      - pip
      - pip: [transformers==5.27.1, peft==0.22.0, accelerate==1.16.0, pillow]
  resources: cpu=2, memory=8Gi
  command:
    - python
    - train.py
    - --data={{data}}
    - --model={{model}}
    - --epochs={{epochs}}
    - --batch-size={{batch_size}}
    - --learning-rate={{learning_rate}}
