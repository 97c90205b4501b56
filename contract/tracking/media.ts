// What a run logs by step besides numbers. Every logger is translated to these shapes.
import { z } from 'zod'
import { ArtifactPath, line } from '../grammar/text.ts'

const Key = line(250).min(1, 'expected a key')

export const MediaFile = z
  .strictObject({
    path: ArtifactPath.max(1024).describe('A file of the run. It can arrive later than its entry.'),
    caption: z.string().max(2000).optional(),
    rich_path: ArtifactPath.max(1024)
      .optional()
      .describe(
        'A copy of a table whose cells can be `{path}`, a file relative to its directory. It may not exist.',
      ),
  })
  .meta({ id: 'MediaFile' })
export type MediaFile = z.output<typeof MediaFile>

export const Media = z
  .discriminatedUnion('type', [
    z.strictObject({
      type: z
        .enum(['image', 'audio', 'video', 'html', 'table', 'file'])
        .describe('A table is a JSON file with `columns` and `data`, a list of rows.'),
      files: z.array(MediaFile).min(1).max(128),
    }),
    z.strictObject({ type: z.literal('text'), text: z.string().max(65_536) }),
    z.strictObject({
      type: z.literal('histogram'),
      edges: z.array(z.number()).min(2).max(513).describe('Ascending, and one more than `counts`.'),
      counts: z.array(z.number()).min(1).max(512),
    }),
  ])
  .meta({ id: 'Media' })
export type Media = z.output<typeof Media>

export const MediaEntry = z
  .strictObject({
    key: Key,
    step: z.int().describe('A later entry with the same key and step replaces the earlier one.'),
    time: z.int().describe('Milliseconds since 1970.'),
    media: Media,
  })
  .meta({ id: 'MediaEntry' })
export type MediaEntry = z.output<typeof MediaEntry>
