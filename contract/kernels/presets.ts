import type { Kernel } from './kernel.ts'

const preset = (name: string, description: string, dependencies: Kernel['dependencies']) => ({
  'docker-image': 'debian:12-slim',
  description,
  kernel: { name, channels: ['conda-forge'], dependencies } as Kernel,
})

/** The environment definitions that ship with the product. They work in any image with glibc. */
export const presets = {
  jupyterlab: preset('jupyterlab', 'JupyterLab and papermill, for sessions and notebook jobs', [
    'python=3.14',
    'jupyterlab=4.6',
    'jupyter-collaboration=4.2',
    'jupyterlab_widgets',
    'papermill=2.7',
    'pip',
    // Runs cells on the server, so that their output is saved while no browser is open.
    { pip: ['jupyter-server-nbmodel==0.2.9'] },
  ]),
  tensorboard: preset('tensorboard', 'TensorBoard, for viewing experiments', [
    'python=3.13',
    'tensorboard=2.20',
    // This TensorBoard imports pkg_resources.
    'setuptools<81',
  ]),
  'pytorch-cpu': preset('pytorch-cpu', 'PyTorch for CPUs', ['pytorch-cpu=2', 'numpy', 'ipykernel', 'pip']),
  'llama.cpp': preset('llama.cpp', 'The llama.cpp server for CPUs', ['llama.cpp=*=cpu*']),
}
export type PresetName = keyof typeof presets

/** The packages that JupyterLab needs to run cells in the Python of a session's image or environment. */
export const notebookPackages = ['ipykernel', 'pip']
