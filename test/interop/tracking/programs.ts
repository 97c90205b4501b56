// The real clients that the tracking tests and the benchmark run. Each function returns undefined if its installation fails.
import { spawnSync } from 'node:child_process'
import { condaEnvironment } from '../../setup/conda.ts'
import { oldPythonEnvironment, pythonEnvironment } from '../../setup/python.ts'

/** Returns the `bin` directory with MLflow 3 (client and server) and scikit-learn. The serving suite has the same. */
export { pythonBin as mlflowBin } from '../serving/programs.ts'

/** Returns the `bin` directory with the client of MLflow 2 and a scikit-learn that it supports. */
export const mlflow2Bin = (): string | undefined =>
  oldPythonEnvironment('mlflow-skinny==2.22.5', 'pandas==2.2.3', 'scikit-learn==1.6.1', 'matplotlib==3.10.7')

/** Returns the `bin` directory with TensorFlow, Keras and TensorBoard. This TensorFlow fails to import with NumPy 2.6. */
export const tensorflowBin = (): string | undefined =>
  pythonEnvironment('tensorflow-cpu==2.22.1', 'tensorboard==2.21.0', 'numpy==2.5.5')

/** Returns the prefix that has `bin/python` with PyTorch, Lightning, Transformers and MLflow's client. */
export function trainersPrefix(): string | undefined {
  // PyPI's PyTorch includes gigabytes of CUDA libraries, so only the packages on top of it come from there.
  const prefix = condaEnvironment('pytorch-cpu=2.14.1', 'pip')
  if (!prefix) return undefined
  const packages = [
    'lightning==2.6.6',
    'tensorboard==2.21.0',
    'tensorboardX==2.6.5',
    'transformers==5.27.1',
    'accelerate==1.13.0',
    'mlflow-skinny==3.19.0',
  ]
  const args = ['-m', 'pip', 'install', '--quiet', '--root-user-action=ignore', ...packages]
  return spawnSync(`${prefix}/bin/python`, args, { stdio: 'inherit' }).status === 0 ? prefix : undefined
}
