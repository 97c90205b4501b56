// Option parsers that load schemas. They are apart from options.ts, so that other commands start faster.
import { parseCpu, parseGpu } from '../../contract/grammar/resources.ts'
import { parseSince, sinceExpected } from '../../contract/grammar/since.ts'
import { Name } from '../../contract/grammar/text.ts'
import { parseMount } from '../../contract/cluster/policy.ts'
import { parseModelMount } from '../../contract/kinds/model.ts'
import { parseVolumeMount } from '../../contract/kinds/volume.ts'
import { parseDatasetMount } from '../../contract/kinds/dataset.ts'
import { parseInput } from '../../contract/workload/inputs.ts'
import { reader, repeatedValid } from './options.ts'
import { parseHubMount } from '../../contract/serving/hub.ts'

export const cpuOption = reader(parseCpu)
export const gpuOption = reader(parseGpu)

export const nameOption = reader((text) => {
  const parsed = Name.safeParse(text)
  return parsed.success ? text : { error: parsed.error.issues[0]?.message ?? 'expected a name' }
})

/** Parses an RFC 3339 time, or a duration before now such as `10m`, into an ISO time. */
export const sinceOption = reader((text) => parseSince(text, Date.now()) ?? { error: sinceExpected })

export const datasetOption = repeatedValid(parseDatasetMount)
export const inputOption = repeatedValid(parseInput)
export const modelOption = repeatedValid((text) => {
  const hub = parseHubMount(text)
  if (!hub && text.startsWith('hf://')) return { error: 'expected hf://ORG/REPO[@REVISION][/PATH][:TARGET]' }
  return parseModelMount(hub ? hub.name + hub.suffix : text)
})
export const mountOption = repeatedValid(parseMount)
export const volumeOption = repeatedValid(parseVolumeMount)
