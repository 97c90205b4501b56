import { ProblemError } from '../../../../contract/index.ts'
import { nameOf } from '../../../../contract/trees/path.ts'
import type { ModelFiles } from './files.ts'

const fileName = 'requirements-serving.txt'
/** Installing any other package would run code that the model's author chose. */
const libraries =
  'scikit-learn xgboost xgboost-cpu lightgbm pandas numpy scipy keras tensorflow onnxruntime'.split(' ')

/**
 * Returns the pinned packages that are listed beside a model's file, as the built-in templates do. Throws ProblemError
 * `invalid_spec` for any other line.
 */
export async function packagesFor(files: ModelFiles, file: string): Promise<string[]> {
  const text = (await files.read(file.slice(0, -nameOf(file).length) + fileName, 1024)).toString()
  const lines = [...new Set(text.split(/\s+/).filter(Boolean))]
  if (lines.every((line) => libraries.includes(/^([\w-]+)==\d[\w.*]{0,20}$/.exec(line)?.[1] ?? '')))
    return lines
  throw new ProblemError(
    'invalid_spec',
    `${fileName} can list only these packages, as NAME==VERSION: ${libraries.join(', ')}.`,
    {
      hint: 'Choose the packages yourself with --with, --environment or --image.',
    },
  )
}
