import { type Client, ProblemError } from '../../contract/index.ts'
import { isActive } from '../../contract/notebooks/session.ts'
import { eventually } from '../cluster/lab.ts'
import { presetPack } from '../interop/environments/packs.ts'
import { pythonImage } from '../interop/serving/programs.ts'
import type { Activity, Request } from './activity.ts'
import type { ChaosAgent } from './agent.ts'
import type { Fleet } from './fleet.ts'

/** Starts a session, unless a request that got no answer has done so. */
async function start(client: Client, number: number) {
  const name = `lab-${number}`
  const body = { name, environment: { image: pythonImage }, resources: { cpu: 1, memory: '1Gi' } }
  return client.call('sessions.create', { body }).catch((error: unknown) => {
    if (!(error instanceof ProblemError) || error.code !== 'conflict') throw error
    return client.call('sessions.get', { params: { session: name } })
  })
}

/** Follows a session's link as a browser does. Returns a function that sends requests to JupyterLab through any agent. */
async function open(fleet: Fleet, client: Client, session: string) {
  const { url } = await client.call('sessions.open', { params: { session }, body: {} })
  const cookie = (await fleet.fetch(url)).headers.get('set-cookie')?.split(';')[0] ?? ''
  const headers = { cookie, 'sec-fetch-site': 'same-origin' }
  return async ({ host }: ChaosAgent, path: string, init?: RequestInit) => {
    const page = `https://${host.address}:${new URL(url).port}/sessions/${session}/${path}`
    return (await fleet.fetch(page, { ...init, headers })).text()
  }
}

/** Returns the text of all versions of a notebook. A request that got no answer may have added the newest one. */
async function versionsOf(client: Client, notebook: string): Promise<string> {
  let text = ''
  for (const { version } of (await client.call('notebooks.versions', { params: { notebook } })).items)
    text += await (
      await client.raw('notebooks.content', { params: { notebook: `${notebook}@${version}` } })
    ).text()
  return text
}

/** Runs one JupyterLab session after the other, and saves a notebook repeatedly in each. The first one starts before the faults. */
export async function sessions(fleet: Fleet): Promise<Activity> {
  await fleet.cli('environment', 'import', await presetPack('jupyterlab'))
  await fleet.cli('environment', 'settings', '--jupyterlab', 'admin/jupyterlab')
  const admin = fleet.client(await fleet.leader(), 60_000)
  const get = (session: string, client = admin) => client.call('sessions.get', { params: { session } })
  let { id } = await start(admin, 1)
  await eventually('JupyterLab is ready', async () => (await get(id)).state === 'ready', 600)
  const saved: { notebook: string; title: string }[] = []
  const stopped: string[] = []
  return {
    kinds: ['session start', 'session open', 'notebook save', 'session stop'],
    async round(number, { send, pause }) {
      // A session fails if its disk is full. Its user then starts another one.
      const status = () => send('session status', (client) => get(id, client))
      const whileActive = <T>(kind: string, request: Request<T>) =>
        send(kind, request, async () => isActive(await status()))
      while (['pending', 'starting'].includes((await status()).state)) await pause(1000)
      const lab = await whileActive('session open', (client) => open(fleet, client, id))
      for (let count = 1; lab && count <= 6; count++)
        await whileActive('notebook save', async (_, agent) => {
          const notebook = `notes-${number}`
          const title = `save ${count}`
          const content = { nbformat: 4, nbformat_minor: 5, cells: [], metadata: { title } }
          await lab(agent, `api/contents/${notebook}.ipynb`, {
            method: 'PUT',
            body: JSON.stringify({ type: 'notebook', content }),
          })
          // The page shows this notice if only the session's node has the notebook.
          const { notices } = JSON.parse(await lab(agent, 'submarine/status')) as {
            notices: { sync?: string }
          }
          if (notices.sync) throw new Error('saved only on one node')
          saved.push({ notebook, title })
        })
      // A request that got no answer may have stopped the session.
      await whileActive('session stop', (client) =>
        client.call('experiments.stop', { params: { experiment: id } }),
      )
      stopped.push(id)
      ;({ id } = await send('session start', (client) => start(client, number + 1)))
    },
    async check() {
      const wrong: string[] = []
      for (const session of new Set([...stopped, id])) {
        const { name, state, reason } = await get(session)
        if (!['stopped', 'failed'].includes(state) && (state !== 'ready' || stopped.includes(session)))
          wrong.push(`${name} is still ${state}: ${JSON.stringify(reason)}`)
      }
      for (const agent of fleet.agents)
        for (const [notebook, saves] of Map.groupBy(saved, (save) => save.notebook)) {
          const stored = await versionsOf(fleet.client(agent), notebook).catch(String)
          for (const { title } of saves)
            if (!stored.includes(title)) wrong.push(`${agent.name} has lost ${notebook}, ${title}: ${stored}`)
        }
      return wrong
    },
  }
}
