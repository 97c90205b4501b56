// The lines follow the source of CSVLogger in Lightning 2.6 and Keras 3.16.
import { appendFile, mkdir, utimes, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, it } from 'vitest'
import { writeBaseline } from '../../attempt/baseline.ts'
import { collectorRig } from '../../testing/event-files.ts'

async function rig(resume?: string, record = {}) {
  const { folder, collector, points, log } = await collectorRig(record, undefined, resume)
  const signal = new AbortController().signal
  let age = 100
  const write = async (name: string, text: string, put = writeFile) => {
    const file = path.join(folder.code, name)
    await mkdir(path.dirname(file), { recursive: true })
    await put(file, text)
    await utimes(file, new Date(), Date.now() / 1000 + age++)
    return file
  }
  const read = async () => {
    await collector.finish(signal)
    return points
      .splice(0)
      .map(({ part, key, step, value }) => `${part ?? ''} ${key} ${step} ${value}`.trim())
  }
  return { write, read, log, baseline: () => writeBaseline(folder, signal) }
}

it("follows Lightning's log while it grows and gains columns, with its hyperparameters", async () => {
  const { write, read, log } = await rig()
  const file = 'lightning_logs/version_0/metrics.csv'
  await write('lightning_logs/version_0/hparams.yaml', 'lr: 1.0e-05\nsizes: !!python/tuple\n- 1\n- 2\n')
  await write(file, 'loss,step\r\n0.5,9\r\n0.2')
  expect(await read()).toEqual(['loss 9 0.5'])
  expect(log.mock.calls[0]?.slice(3)).toEqual([{ lr: '1.0e-05' }, 'csv'])
  await write(file, '5,19\r\n', appendFile)
  expect(await read()).toEqual(['loss 19 0.25'])
  await write(file, '"acc, top 5",loss,step\r\n,0.5,9\r\n,0.25,19\r\n1e-05,nan,29\r\n')
  expect(await read()).toEqual(['loss 9 0.5', 'loss 19 0.25', 'acc, top 5 29 0.00001', 'loss 29 NaN'])
  expect(await read()).toEqual([])
})

it("gives each of Keras' logs a run, and skips cells that are not numbers", async () => {
  const { write, read } = await rig()
  await write('fold_0.log', 'epoch,f1,loss,val_loss\r\n0,"""[0.1, 0.2]""",2.5,NA\r\n1,NA,-inf,3\r\n')
  await write('fold_1.csv', 'epoch;loss\r\n0;7\r\n')
  expect(await read()).toEqual(['loss 0 2.5', 'loss 1 -Infinity', 'val_loss 1 3', 'fold_1.csv loss 0 7'])
})

it('follows a header that is written again (keras#4426, DeepLabCut#3179), and a file that is (rf-detr#1325)', async () => {
  const { write, read } = await rig()
  await write('metrics.csv', 'loss,step\r\n5,0\r\nstep,acc\r\n1,0.5\r\n')
  expect(await read()).toEqual(['loss 0 5', 'acc 1 0.5'])
  await write('metrics.csv', 'loss,step\r\n4,2\r\n3,3\r\n2,4\r\n1,5\r\n0,6\r\n')
  expect(await read()).toEqual(['loss 2 4', 'loss 3 3', 'loss 4 2', 'loss 5 1', 'loss 6 0'])
})

it('reads a last line without an end if the script has succeeded', async () => {
  const { write, read } = await rig(undefined, { exit: { exitCode: 0 } })
  await write('log.csv', 'epoch,loss\n0,3\n1,2')
  expect(await read()).toEqual(['loss 0 3', 'loss 1 2'])
})

it('reads a log that is longer than one window', async () => {
  const { write, read } = await rig()
  const rows = Array.from({ length: 20_000 }, (_, step) => `${step / 8},${step}\r\n`)
  await write('metrics.csv', `loss,step\r\n${rows.join('')}`)
  expect(await read()).toEqual(rows.map((_, step) => `loss ${step} ${step / 8}`))
})

it('ignores CSV files that are not logs, and an uploaded log until the script changes it', async () => {
  const { write, read, baseline } = await rig()
  await write('training.log', 'epoch,loss\r\n0,9\r\n')
  await baseline()
  await write('weather.csv', 'epoch,wind\n1700000000,3\n')
  await write('steps.csv', 'step,loss\n1,3\n')
  await write('metrics.csv', 'model,accuracy\nnet,0.9\n')
  expect(await read()).toEqual([])
  await write('training.log', 'epoch,loss\r\n0,1\r\n')
  expect(await read()).toEqual(['loss 0 1'])
})

it('creates no second run from the CSV log that a resumed job inherits', async () => {
  const { write, read } = await rig('exp-earlier')
  await utimes(await write('logs/version_0/metrics.csv', 'loss,step\r\n3,0\r\n'), 1000, 1000)
  await write('logs/version_1/metrics.csv', 'loss,step\r\n2,1\r\n')
  expect(await read()).toEqual(['loss 1 2'])
})
