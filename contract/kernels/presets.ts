import type { Kernel } from './kernel.ts'

const preset = (name: string, description: string, dependencies: Kernel['dependencies']) => ({
  'docker-image': 'debian:12-slim',
  description,
  kernel: { name, channels: ['conda-forge'], dependencies } as Kernel,
})

/** container/serving/transformers_runtime/chat.py extends classes of this version of Transformers. */
const modelLibraries = [
  'transformers[serving]==5.27.1',
  'sentence-transformers==6.3.0',
  'timm==1.1.0',
  'peft==0.22.0',
  'accelerate==1.16.0',
  'huggingface-hub==2.9.0',
  'fastapi==0.171.0',
  'starlette==1.11.2',
  'uvicorn==0.59.1',
  'openai==3.79.0',
  'av==19.2.0',
  // Older tokenizers need these.
  'sentencepiece==0.2.3',
  'protobuf==7.37.1',
]
/** The build chooses within this range by the GPUs. On Arm, only 2.11 and later have CUDA. */
const torchForGpus = ['torch>=2.7,<2.17', 'torchvision']

/** The environment definitions that ship with the product. They work in any image with glibc. */
export const presets = {
  jupyterlab: preset('jupyterlab', 'JupyterLab and papermill, for sessions and notebook jobs', [
    'python=3.14',
    'jupyterlab=4.6',
    'jupyter-collaboration=4.2',
    'jupyter-resource-usage=1',
    'jupyterlab_widgets',
    'papermill=2.7',
    // A workspace needs git, which small images lack.
    'git',
    'pip',
  ]),
  vscode: preset('vscode', 'VS Code in the browser (code-server), for sessions', [
    'code-server=4.114',
    'git',
    // The program in front of code-server needs these.
    'python=3.14',
    'psutil',
    'pip',
  ]),
  tensorboard: preset('tensorboard', 'TensorBoard, for viewing experiments', [
    'python=3.13',
    'tensorboard=2.20',
    // This TensorBoard imports pkg_resources.
    'setuptools<81',
  ]),
  'pytorch-cpu': preset('pytorch-cpu', 'PyTorch for CPUs', ['pytorch-cpu=2', 'numpy', 'ipykernel', 'pip']),
  transformers: preset('transformers', 'Hugging Face libraries for serving models on CPUs', [
    'python=3.13',
    // The wheels on PyPI would bring 4 GB of CUDA libraries.
    'pytorch-cpu=2.10.0',
    'torchvision=0.25.0',
    { pip: modelLibraries },
  ]),
  'transformers-gpu': preset('transformers-gpu', 'Hugging Face libraries for serving models on NVIDIA GPUs', [
    'python=3.13',
    { pip: [...torchForGpus, ...modelLibraries] },
  ]),
  'llama.cpp': preset('llama.cpp', 'The llama.cpp server for CPUs', ['llama.cpp=*=cpu*']),
}
export type PresetName = keyof typeof presets

/**
 * Returns the packages that a session adds to the Python of its image or environment. Plotly and pandas' styles need the
 * last two, which they find wherever JupyterLab is installed. Old packs, which have nbmodel, lack them.
 */
export const notebookPackages = (pack?: Kernel): string[] => [
  ...['ipykernel', 'pip'],
  ...(JSON.stringify(pack ?? {}).includes('nbmodel') ? [] : ['nbformat', 'jinja2']),
]
