description: Fine-tune a chat model with LoRA, and merge the adapter into a model that can be served.
parameters:
  - name: data
    type: data
    required: true
    description: A JSON Lines file with "messages" in each line, or a directory of such files
  - name: model
    type: data
    default: Qwen/Qwen2.5-1.5B-Instruct
    description: A Hugging Face name, or model://NAME
  - { name: lora_rank, type: integer, default: 16, description: Rank of the adapter's matrices }
  - { name: max_length, type: integer, default: 1024, description: Maximum tokens per conversation }
  - { name: epochs, type: integer, default: 3, description: Number of epochs }
  - { name: batch_size, type: integer, default: 4, description: Examples per step }
  - { name: learning_rate, default: 0.0002, description: Peak learning rate }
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
  resources: cpu=2, memory=16Gi, gpu=1
  command:
    - python
    - train.py
    - --data={{data}}
    - --model={{model}}
    - --lora-rank={{lora_rank}}
    - --max-length={{max_length}}
    - --epochs={{epochs}}
    - --batch-size={{batch_size}}
    - --learning-rate={{learning_rate}}
