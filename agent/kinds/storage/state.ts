import { invalidField, readMount } from '../../../contract/index.ts'
import { faultOfServerUrl } from '../../../contract/data/url.ts'
import { type StorageSpec, storageUrlExamples } from '../../../contract/kinds/storage.ts'
import type { KindTable } from '../../state/core/kind-table.ts'

/** The types to which each optional field applies. */
const appliesTo = {
  region: ['s3'],
  buckets: ['s3', 'azure'],
  filesystem: ['hdfs'],
  ca: ['s3', 'hdfs', 'azure', 'postgres'],
}

export const storageTable: KindTable<'storage'> = {
  deletion: 'permanent',
  refs: () => [],
  fromInput(input) {
    const spec = { ...input, url: input.url.replace(/^postgresql:/, 'postgres:').replace(/(?<=\w)\/$/, '') }
    const fault = faultOfUrl(spec)
    if (fault) throw invalid('url', fault)
    for (const [field, types] of Object.entries(appliesTo))
      if (spec[field as keyof typeof appliesTo] !== undefined && !types.includes(spec.type))
        throw invalid(field, `does not apply to the type ${spec.type}`)
    return { spec }
  },
}

function faultOfUrl({ type, url }: StorageSpec): string | undefined {
  const expected = `expected ${type === 'nfs' ? 'a path' : 'a URL'} such as ${storageUrlExamples[type]}`
  if (type === 'nfs')
    return url.startsWith('/') && !('error' in readMount(url, url, true)) ? undefined : expected
  const fault = faultOfServerUrl(url, type === 'postgres' ? ['postgres'] : ['https', 'http'])
  if (fault)
    return fault.error.startsWith('expected')
      ? expected
      : fault.error.replace('secret set --url', 'storage login')
  const path = { s3: /^\/$/, hdfs: /^[\w/-]+$/, azure: /^\/\w*$/, postgres: /^\/[\w%.-]+$/ }[type]
  return path.test(new URL(url).pathname) && !/[?#;]/.test(url) ? undefined : expected
}

const invalid = (field: string, message: string) => invalidField(`/${field}`, message)
