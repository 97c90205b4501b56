// The same requests go to a real MLflow server and to an agent, and must get the same answers.
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { Lab } from '../../cluster/lab.ts'
import { outside } from '../../setup/needs.ts'
import { calls } from './mlflow-calls.ts'
import { Replay } from './mlflow-replay.ts'
import { type MlflowServer, startMlflow } from './mlflow-server.ts'
import { mlflowBin } from './programs.ts'

const bin = mlflowBin() ?? ''

describe('an agent and an MLflow server', outside(!!bin, 'PyPI'), () => {
  let lab: Lab
  let server: MlflowServer
  beforeAll(async () => {
    server = await startMlflow(bin)
    lab = await Lab.start({ agents: 1 })
  })
  afterAll(() => Promise.all([lab?.stop(), server?.stop()]))

  it('the MLflow-compatible API returns the same responses as a real MLflow server', async () => {
    const theirs = new Replay(server.url)
    const ours = new Replay(`${lab.agents[0]?.url}/mlflow`, lab.token)
    for (const call of Object.values(calls).flat()) {
      // MLflow's database stores an infinity as the largest finite number.
      const expected = JSON.stringify(await theirs.send(call)).replaceAll(
        /(-?)1\.7976931348623157e\+308/g,
        '"$1Infinity"',
      )
      expect.soft(await ours.send(call), JSON.stringify(call).slice(0, 200)).toEqual(JSON.parse(expected))
    }
  })
})
