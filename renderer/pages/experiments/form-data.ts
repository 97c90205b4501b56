// Converts between the form's text and the spec's datasets, storages, secrets, downloads and code.
import type { Code } from '../../../contract/data/sources.ts'
import { formatDatasetMount } from '../../../contract/kinds/dataset.ts'
import type { ExperimentInput, ExperimentSpec } from '../../../contract/workload/spec.ts'
import { secretLines, secretsFrom } from '../../kinds/secret/uses.ts'

type DataValues = Record<'datasets' | 'storages' | 'downloads' | 'secrets', string>

/** Returns the spec fields of the form fields that are not empty. */
export function dataOf(values: DataValues): Partial<ExperimentInput> {
  const datasets = values.datasets.match(/\S(.*\S)?/g)
  const storages = values.storages.match(/[^\s,，]+/g)
  const downloads = values.downloads.match(/\S(.*\S)?/g)?.map((line) => {
    const [url = '', target] = line.split(/\s+->\s+/)
    return target ? { url, target } : url
  })
  const secrets = secretsFrom(values.secrets)
  return {
    ...(secrets && { secrets }),
    ...(datasets && { datasets }),
    ...(storages && { storages }),
    ...(downloads && { localize_artifacts: downloads }),
  }
}

export const fromData = ({
  datasets = [],
  storages = [],
  secrets,
  localize_artifacts = [],
}: ExperimentSpec): DataValues => ({
  datasets: datasets.map(formatDatasetMount).join('\n'),
  secrets: secretLines(secrets),
  storages: storages.map(({ storage }) => storage).join('\n'),
  downloads: localize_artifacts.map(({ url, target }) => `${url} -> ${target}`).join('\n'),
})

/** Returns an invalid `code` as it was typed, so that the user can correct its URL in the form. */
export function codeAsTyped(value: unknown): Code | null {
  const fields = Object.entries(value ?? {}).filter(([, text]) => typeof text === 'string')
  return fields.some(([key]) => key === 'url') ? Object.fromEntries(fields) : null
}
