// The layout of the tree that one import adds to the mirror. Old packs have the same `wheels` and `conda`.
import { z } from 'zod'
import { line, Sha256, Time } from '../grammar/text.ts'

/** Holds wheels and source distributions, without subdirectories. */
export const wheelsDirectory = 'wheels'
/** Maps the name of a file in `wheels` to its Requires-Python. The file is optional, and so is each entry. */
export const wheelsFile = 'wheels.json'
/** Holds `UploadTimes`. The file is optional, and so is each entry. */
export const uploadTimesFile = 'upload-times.json'
/** Is a conda channel: `SUBDIR/repodata.json` and `SUBDIR/FILE`. */
export const condaDirectory = 'conda'
/** Lists the tree's `HubSnapshot`s. */
export const hubFile = 'hub.json'

/**
 * Says when pip files were uploaded to their source index (PEP 700), by file name. An entry can be for a file of another
 * import, so that dating a file does not carry or store it again.
 */
export const UploadTimes = z.record(
  line(255),
  z.object({ sha256: Sha256, time: z.iso.datetime({ precision: 3 }) }),
)
export type UploadTimes = z.output<typeof UploadTimes>

const part = '\\w[\\w.-]{0,95}'
/** `ORG/NAME`, or a name from before the hub had organizations, such as `gpt2`. */
export const HubName = z.string().regex(new RegExp(`^(${part}/)?${part}$`), 'expected ORG/NAME')
export const GitId = z.string().regex(/^[0-9a-f]{40}$/, 'expected a git commit')
export const HubType = z.enum(['model', 'dataset'])
export type HubType = z.output<typeof HubType>

const hubAddress =
  /^hf:\/\/(datasets\/)?([^/@]+(?:\/[^/@]+)?)(?:@(refs\/(?:pr|convert)\/\w+|\w[\w.+-]*))?(?:\/(.*?))?\/?$/

/** Splits `hf://[datasets/]ORG/NAME[@REVISION][/PATH]`. `name` is empty if the text has another form. */
export function parseHubAddress(text: string): {
  type: HubType
  name: string
  revision?: string
  path: string
} {
  const [, isDataset, name = '', revision, path = ''] = hubAddress.exec(text) ?? []
  return { type: isDataset ? 'dataset' : 'model', name, ...(revision && { revision }), path }
}

/** One commit of a repository on the Hugging Face Hub. */
export const HubSnapshot = z.object({
  type: HubType,
  name: HubName,
  aliases: z.array(HubName).max(8).describe('Names that the hub redirects to this one.'),
  commit: GitId,
  refs: z.array(line(100)).max(8).describe('The branches and tags that pointed to the commit.'),
  private: z.boolean().describe('The repository is gated or private, so only its importer gets it.'),
  pipeline_tag: line(100).optional(),
  omitted: z
    .array(line(1024))
    .max(20_000)
    .describe('Files of the commit that this import does not have. A request for one can be a miss.'),
})
export type HubSnapshot = z.output<typeof HubSnapshot>

export const hubDirectory = ({ type, name, commit }: Pick<HubSnapshot, 'type' | 'name' | 'commit'>): string =>
  `hub/${type}s/${name}/${commit}`

export const condaSubdirs = ['noarch', 'linux-64', 'linux-aarch64']
export const repodataPath = (subdir: string): string => `${condaDirectory}/${subdir}/repodata.json`
const CondaRecords = z.record(z.string(), z.looseObject({ name: line(200), version: line(100) })).default({})
export const Repodata = z.object({ packages: CondaRecords, 'packages.conda': CondaRecords })

/** Returns the records of both package formats, with their file names. */
export const condaRecordsOf = (repodata: z.output<typeof Repodata> | undefined) =>
  Object.entries({ ...repodata?.packages, ...repodata?.['packages.conda'] })

/** Returns a Python package's name as PEP 503 normalizes it. */
export const normalPackageName = (name: string): string => name.toLowerCase().replace(/[-_.]+/g, '-')

/** Splits the file name of a wheel or a source distribution. The name is normalized. */
export function parseDistribution(file: string): { name: string; version: string } | undefined {
  const [, name, version] =
    /^([\w.]+)-([\w.!+]+)(?:-[\w.]+){3,4}\.whl$/.exec(file) ??
    /^([\w.-]+)-(\d[\w.!+]*?)\.(?:tar\.gz|tar\.bz2|zip)$/.exec(file) ??
    []
  return name && version ? { name: normalPackageName(name), version } : undefined
}

const UploadedAt = Time.nullish().describe(
  'Only for pip: the time of the upload to the source index. null: unknown.',
)

/** A package or a repository that the mirror serves. */
export const MirrorItem = z
  .object({
    type: z.enum(['model', 'dataset', 'pip', 'conda']),
    name: z.string(),
    aliases: z.array(z.string()).optional().describe('Other names of a model or dataset.'),
    version: z.string().describe('The commit of a model or dataset.'),
    private: z.boolean().describe('A gated or private repository, which only its importer gets.'),
    bytes: z.int(),
    uploaded_at: UploadedAt,
    files: z
      .array(
        z.object({
          path: z.string().describe('Its path in an import.'),
          bytes: z.int(),
          sha256: Sha256,
          uploaded_at: UploadedAt,
        }),
      )
      .optional()
      .describe('Only with `files=true`.'),
  })
  .meta({ id: 'MirrorItem' })
export type MirrorItem = z.output<typeof MirrorItem>

/** Returns every name under which an item is served. */
export const namesOf = ({ name, aliases }: Pick<MirrorItem, 'name' | 'aliases'>): string =>
  aliases?.length ? `${name} (= ${aliases.join(', ')})` : name
