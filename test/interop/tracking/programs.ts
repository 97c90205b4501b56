// The real clients that the tracking tests and the benchmark run. Each function returns undefined if its installation fails.
import { condaEnvironment } from '../../setup/conda.ts'
import { pythonEnvironment } from '../../setup/python.ts'

/** Returns the `bin` directory with MLflow 3 (client and server) and scikit-learn. The serving suite has the same. */
export { pythonBin as mlflowBin } from '../serving/programs.ts'

/** Returns the `bin` directory with the client of MLflow 2 and a scikit-learn that it supports. */
export const mlflow2Bin = (): string | undefined =>
  pythonEnvironment('mlflow-skinny==2.22.5', 'pandas==2.2.3', 'scikit-learn==1.6.1')

/** Returns the prefix that has `bin/python` with PyTorch, Lightning, Transformers and MLflow's client. */
export const trainersPrefix = (): string | undefined =>
  condaEnvironment(
    'pytorch-cpu=2.14.1',
    'lightning=2.6.6',
    'transformers=5.17.0',
    'accelerate=1.13.0',
    'mlflow-skinny=3.10.1',
  )
