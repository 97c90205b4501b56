import { z } from 'zod'
import { ArtifactPath } from '../../../contract/index.ts'
import { invalid } from './errors.ts'
import { parse } from './route.ts'

/** A path in a run or a logged model, or in a version of a registered model. "" is the top directory. */
export type Location = { path: string } & ({ run: string } | { model: string; version: string })

export const Path = z
  .string()
  .default('')
  .transform((path) => path.replace(/^\.(\/|$)|\/$/g, ''))
  .pipe(z.literal('').or(ArtifactPath.max(1024)))

export const versionUri = (model: string, version: number) => `mlflow-artifacts:/registry/${model}/${version}`

/** Parses the path of an `mlflow-artifacts:` URI. The experiment ID in it is ignored. Throws ProblemError `invalid_request`. */
export function locate(text: string): Location {
  const [, run, model, version, rest] =
    /^(?:\d+\/(?:models\/)?([\w-]+)\/artifacts|registry\/([\w.-]+\/[\w.-]+)\/(\d+))(?:\/(.*))?$/s.exec(
      text,
    ) ?? []
  const { path } = parse(InRun, { path: rest })
  if (run) return { run, path }
  if (model && version) return { model, version, path }
  throw invalid(
    `${JSON.stringify(text.slice(0, 200))} is not in a run or a model of this cluster.`,
    'Log the files to a run, and use their artifact URI.',
  )
}

const InRun = z.object({ path: Path })
