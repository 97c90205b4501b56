// Unmodified MLflow clients on a laptop, against three real agents.
import { once } from 'node:events'
import { mkdtemp } from 'node:fs/promises'
import path from 'node:path'
import type { Readable } from 'node:stream'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Lab } from '../../cluster/lab.ts'
import { outside } from '../../setup/needs.ts'
import { clientEnv, python, scripts } from './mlflow-server.ts'
import { mlflow2Bin, mlflowBin } from './programs.ts'

const bin3 = mlflowBin() ?? ''
const bin2 = mlflow2Bin() ?? ''

describe('MLflow clients', { ...outside(!!bin3 && !!bin2, 'PyPI'), timeout: 400_000 }, () => {
  let lab: Lab
  beforeAll(async () => void (lab = await Lab.start()))
  afterAll(() => lab?.stop())

  it.each([
    [3, bin3],
    [2, bin2],
  ])(
    'logs and searches runs, and registers and loads models, with the MLflow %i client',
    async (major, bin) => {
      const cwd = await mkdtemp(path.join(lab.folder, 'client-'))
      // A retry would hide a wrong status. Inferring a model's requirements takes minutes.
      const strict = { MLFLOW_HTTP_REQUEST_MAX_RETRIES: '0', MLFLOW_REQUIREMENTS_INFERENCE_TIMEOUT: '1' }
      const env = { ...clientEnv(lab, lab.agents[1]), ...strict }
      const { stdout, stderr } = await python(bin, cwd, env, path.join(scripts, 'workflow.py'))
      expect(stderr).not.toContain('error during sklearn autologging')
      expect(stdout).toMatch(/\/mlflow\/#\/experiments\/\d+\/runs\/\w+/)
      const params = { model: `promoted-${major}`, version: '1' }
      expect(await lab.client().call('models.version', { params })).toMatchObject({
        format: 'mlflow',
        source: { kind: 'run' },
      })
    },
  )

  it.each([
    [3, bin3],
    [2, bin2],
  ])(
    'shows the images, figures, tables, texts and audio of the MLflow %i client as media',
    async (major, bin) => {
      const { stdout } = await python(
        bin,
        lab.folder,
        clientEnv(lab, lab.agents[1]),
        path.join(scripts, 'media.py'),
      )
      const [run = ''] = stdout.split('\n')
      const found = []
      for (const { key, type } of (await lab.client().call('runs.mediaKeys', { body: { runs: [run] } }))
        .items) {
        const [item] = (await lab.client().call('runs.media', { body: { runs: [run], key } })).items
        const media = item?.entries[0]?.media
        const query = media && 'files' in media && { path: media.files[0]?.path ?? '' }
        const file = query && (await lab.client().raw('runs.download', { params: { run }, query }))
        found.push([key, type, item?.steps, file ? (await file.blob()).type : media])
      }
      expect(found).toEqual([
        ['eval.json', 'table', [0], 'application/octet-stream'],
        ['notes.txt', 'text', [0], { type: 'text', text: 'héllo' }],
        ['plain.jpg', 'image', [0], 'image/jpeg'],
        ['plots/epoch_*.svg', 'image', [9, 10], 'image/svg+xml'],
        ['report.html', 'html', [0], 'application/octet-stream'],
        ['tone.wav', 'audio', [0], 'audio/wav'],
        [major === 2 ? 'val my samples' : 'val/my samples', 'image', [0, 20, 26], 'image/png'],
      ])
    },
  )

  it.each(['a follower', 'the leader'])(
    'stores each MLflow metric sent to %s exactly once when the leader is killed',
    async (target) => {
      const leader = await lab.leader()
      const agent = target === 'the leader' ? leader : lab.agents.find((one) => one !== leader)
      const running = python(bin3, lab.folder, clientEnv(lab, agent), path.join(scripts, 'steady.py'))
      const [printed] = await once(running.child.stdout as Readable, 'data')
      await leader.kill()
      expect(running.child.exitCode).toBeNull()
      await leader.start()
      await running
      await lab.ready()
      const body = { runs: [String(printed).trim()], key: 'loss' }
      for (const one of lab.agents) {
        const { series } = await lab.client(one).call('runs.series', { body })
        expect(series[0]?.points.map(([step, value]) => [step, value])).toEqual(
          Array.from({ length: 600 }, (_, step) => [step, step / 2]),
        )
      }
    },
  )
})
