import { hash } from 'node:crypto'
import type { TrackingWrite } from '../../state/state.ts'
import { encodeMedia } from '../media.ts'
import { encodePoints, type Point } from '../points.ts'

export const runId = (number: number): string => hash('md5', String(number))

/** Returns 400 points, whose values no other run has. */
export const pointsOfRun = (number: number): Point[] =>
  Array.from({ length: 400 }, (_, step) => [step, 1000 * number + step + 0.5, step])

/** Returns the writes of a run with parameters, the metric `loss`, a file and the text `note`. */
export function writesOfRun(number: number): TrackingWrite[] {
  const id = runId(number)
  const run = {
    id,
    project: 1,
    owner: 'ana',
    name: 'a',
    status: 'RUNNING',
    start_time: 0,
    job: null,
    source_run: null,
  }
  const [entries = []] = encodeMedia([{ key: 'note', step: 1, time: 2, media: { type: 'text', text: id } }])
  return [
    { type: 'create', run: { ...run, kind: 'run' }, fields: [['param', 'rate', '0.1']] },
    {
      type: 'log',
      id,
      fields: [['tag', 'notes', 'x'.repeat(1200)]],
      series: [['loss', encodePoints(pointsOfRun(number))]],
    },
    { type: 'put_file', id, file: { path: 'model.pt', sha256: id + id, bytes: 7, holders: ['node-1'] } },
    { type: 'media', id, entries },
  ]
}
