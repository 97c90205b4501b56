// The data directories come from the archives in releases/, so these tests need no Git history.
import { mkdtemp, readFile, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { it, onTestFinished } from 'vitest'
import { upgradesFrom } from '../../agent/daemon/version.ts'
import { Agent, endTasksIn, freePorts, patientClient } from '../cluster/lab.ts'
import { needs } from '../setup/needs.ts'
import { verifyLargeFiles } from './frozen-files.ts'
import { verifyRecords } from './frozen-records.ts'
import { extractFrozen, type Frozen, frozenClock, verifyFrozen } from './frozen-release.ts'

// The versions come from the changelog, so that a release without an archive fails here.
const changelog = await readFile(path.join(import.meta.dirname, '../../CHANGELOG.md'), 'utf8')
const versions: string[] = changelog.match(/(?<=^## \[)\d[^\]]*/gm) ?? []
const releases = [...versions.slice(0, versions.indexOf(upgradesFrom)), upgradesFrom]
const args = ['--no-docker', '--process-runtime', '--share-cpu', '2', '--share-memory', '1Gi']

/** Starts an agent on an archive twice, because the second start reads the data that the first one has converted. */
async function startTwice(archive: string, verify: (agent: Agent, frozen: Frozen) => Promise<void>) {
  const directory = await mkdtemp(path.join(tmpdir(), 'submarine-frozen-'))
  const agent = new Agent('host-1', directory, args)
  onTestFinished(async () => {
    await agent.kill()
    await endTasksIn(agent.data)
    await rm(directory, { recursive: true, force: true, maxRetries: 10 })
  })
  const frozen = await extractFrozen(archive, directory)
  const clock = frozenClock(frozen)
  ;[agent.tls = 0, agent.http = 0] = await freePorts(2)

  await agent.start([], clock)
  await verify(agent, frozen)
  await agent.kill()
  await agent.start([], clock)
  await verify(agent, frozen)
}

it.for(releases)('starts and restarts on the data of release %s', needs.faketime, (version) =>
  startTwice(version, async (agent, frozen) => {
    const client = patientClient([agent], () => frozen.token)
    await verifyFrozen(client, agent.url, frozen)
    await verifyRecords({ url: agent.url, token: frozen.token, directory: path.dirname(agent.data) })
  }),
)

it.for(releases)(
  'reads the large outputs, models, datasets and volumes of release %s',
  needs.faketime,
  (version) =>
    startTwice(`${version}-large-files`, async (agent, { token }) => {
      // This waits for the election.
      await patientClient([agent], () => token).call('nodes.list', {})
      await verifyLargeFiles({ url: agent.url, token, directory: path.dirname(agent.data) })
      // Cached inputs would hide a store that can no longer be read, so the second start gets none.
      await agent.kill()
      await rm(path.join(agent.data, 'trees'), { recursive: true, force: true, maxRetries: 10 })
    }),
)
