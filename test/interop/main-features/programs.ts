import { readFileSync } from 'node:fs'
import path from 'node:path'
import { condaEnvironment } from '../../setup/conda.ts'
import { pythonEnvironment } from '../../setup/python.ts'

export const digits = path.join(import.meta.dirname, '../../../examples/digits')

/** Returns the prefix of an environment with PyTorch, or undefined if the installation fails. */
export const pytorchPrefix = (): string | undefined => condaEnvironment('pytorch-cpu=2.14.1', 'tqdm=4')

/** Returns the `bin` directory of an environment for the digits example, or undefined if the installation fails. */
export const digitsBin = (): string | undefined =>
  pythonEnvironment(...readFileSync(path.join(digits, 'requirements.txt'), 'utf8').trim().split('\n'))
