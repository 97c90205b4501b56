import { hash } from 'node:crypto'
import path from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { collectorRig } from '../../../agent/node/testing/event-files.ts'
import { Lab } from '../../cluster/lab.ts'
import { commands } from '../../setup/needs.ts'
import { exec } from '../serving/cluster.ts'
import { tensorflowBin, trainersPrefix } from './programs.ts'

interface Bins {
  edges: number[]
  counts: number[]
}

/** Returns the counts of a histogram between some of its edges. */
const coarser = ({ edges, counts }: Bins, chosen: number[]): Bins => ({
  edges: chosen.filter((edge) => edges.includes(edge)),
  counts: chosen
    .slice(1)
    .map((edge, at) =>
      counts.slice(edges.indexOf(chosen[at] ?? 0), edges.indexOf(edge)).reduce((a, b) => a + b),
    ),
})

test.for([
  ['torch', 24],
  ['tensorboardX', 21],
  ['tensorflow', 26],
] as const)(
  'reads the same media as TensorBoard from the event files of %s',
  { ...commands('micromamba'), timeout: 1_200_000 },
  async ([writer, count]) => {
    const { folder, collector, media, notes } = await collectorRig()
    const bin = writer === 'tensorflow' ? tensorflowBin() : `${trainersPrefix()}/bin`
    const script = path.join(import.meta.dirname, 'tensorboard/write_media.py')
    const { stdout } = await exec(`${bin}/python`, [script, writer], {
      cwd: folder.output,
      maxBuffer: 2 ** 24,
    })
    await collector.finish(new AbortController().signal)
    const ours = new Map(
      media.mock.calls
        .flatMap(([, entries]) => entries)
        .map(({ key, step, media }) => [
          `${key.replace('train/', '')} ${step}`,
          'files' in media
            ? { ...media, files: media.files.map(({ bytes }) => hash('sha256', bytes)) }
            : media,
        ]),
    )
    const all = JSON.parse(stdout) as { tag: string; step: number; media: Partial<Bins> }[]
    const theirs = all.map(({ tag, step, media }) => {
      const name = `${tag.replace('/text_summary', '')} ${step}`
      const isJoined = (media.counts?.length ?? 0) > 256
      return [
        name,
        { ...media, ...(isJoined && coarser(media as Bins, (ours.get(name) as Bins).edges)) },
      ] as const
    })
    expect(theirs).toHaveLength(count)
    expect(Object.fromEntries(ours)).toEqual(Object.fromEntries(theirs))
    expect((ours.get('weights 0') as Bins).counts.length).toBeGreaterThanOrEqual(30)
    expect(notes).toEqual([])
  },
)

test(
  'has all media of the event files on another node when the job ends',
  { ...commands('micromamba'), timeout: 1_200_000 },
  async () => {
    const command = `${trainersPrefix()}/bin/python ${path.join(import.meta.dirname, 'tensorboard/write_media.py')} torch`
    const lab = await Lab.start({ agents: 2 })
    onTestFinished(() => lab.stop())
    const { id: experiment } = await lab.submit({ name: 'media', command, resources: 'cpu=1, memory=1Gi' })
    expect((await lab.ended(experiment)).state).toBe('Succeeded')
    for (const client of lab.agents.map((agent) => lab.client(agent))) {
      const runs = (await client.call('runs.search', { body: { experiment } })).items.map(({ id }) => id)
      expect(runs).toHaveLength(1)
      expect((await client.call('runs.mediaKeys', { body: { runs } })).items).toHaveLength(8)
      const [item] = (await client.call('runs.media', { body: { runs, key: 'samples/噪声' } })).items
      expect(item?.steps).toEqual([0, 1, 2])
      const { files } = item!.entries[0]!.media as { files: { path: string }[] }
      const file = await client.raw('runs.download', {
        params: { run: runs[0] ?? '' },
        query: { path: files[0]?.path ?? '' },
      })
      expect((await file.text()).slice(1, 4)).toBe('PNG')
    }
  },
)
