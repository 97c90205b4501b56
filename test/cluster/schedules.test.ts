// Schedules and notifications on real agents, with a real SMTP server and the reference verifier of Standard Webhooks.
import { once } from 'node:events'
import { mkdir, readFile, writeFile } from 'node:fs/promises'
import { createServer } from 'node:http'
import { text } from 'node:stream/consumers'
import { SMTPServer } from 'smtp-server'
import { Webhook } from 'standardwebhooks'
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest'
import { runCli } from '../../cli/testing/run-cli.ts'
import { eventually, freePorts, Lab } from './lab.ts'

let lab: Lab
// The CLI uses the fourth agent, a learner, which has no cluster key.
beforeAll(async () => void (lab = await Lab.start({ agents: 4 })), 180_000)
afterAll(() => lab?.stop())

async function cli(line: string, input = '', code = 0) {
  const env = {
    SUBMARINE_ADDRESS: lab.agents.findLast(({ running }) => running)?.url ?? '',
    SUBMARINE_TOKEN: lab.token,
  }
  const ended = await runCli(
    line.split(' ').map((word) => word.replaceAll('_', ' ')),
    { env, input, cwd: lab.folder },
  )
  expect(ended.code, ended.stdout + ended.stderr).toBe(code)
  return ended.stdout + ended.stderr
}

it("still emails notifications to a job's owner after the cluster's encryption key is rotated", async () => {
  const [port] = await freePorts(1)
  const mails: string[] = []
  const server = new SMTPServer({
    disabledCommands: ['STARTTLS'],
    onAuth: ({ password }, _, done) =>
      done(password === 'hunter2' ? null : new Error('Wrong password'), { user: 'lab' }),
    onData: (stream, _, done) =>
      void text(stream)
        .then((mail) => mails.push(mail))
        .then(() => done()),
  })
  await once(server.listen(port, '127.0.0.1'), 'listening')
  onTestFinished(() => server.close())
  const settings = (scheme: string) =>
    `account notification settings --smtp ${scheme}://127.0.0.1:${port} --from lab@example.org --user lab`
  await cli('user edit admin --email ana@example.org')
  await cli('account notification set mail --email --on failure')
  await cli(`${settings('smtp')} --password-stdin`, 'hunter2')
  expect(await cli('account notification test mail', '', 1)).toContain('STARTTLS')
  await cli(`${settings('smtp+insecure')} --password-stdin`, 'hunter2')
  await lab.client().call('cluster.rotate_key', {})
  await lab.submit({ name: 'broken', command: 'exit 3', resources: 'cpu=0.1, memory=64Mi' })
  await eventually('the email arrives', () => mails.length)
  expect(mails[0]).toMatch(/To: ana@example.org\r\nSubject: \[Submarine\] broken failed/)
})

it(
  'downloads the best trial of a sweep that is the last step of a pipeline',
  { timeout: 120_000 },
  async () => {
    const command = `echo {{x}} > $SUBMARINE_OUTPUT/x; python3 -c 'import submarine; submarine.log_metric("m", {{x}})'`
    const sweep = { parameters: { x: [1, 3, 2] }, maximize: 'm', algorithm: 'grid' }
    const steps = [{ name: 'tune', command, sweep, resources: 'cpu=0.1, memory=128Mi' }]
    await cli('experiment submit -f - --wait', JSON.stringify({ name: 'flow', steps }))
    await cli('cp flow:x best')
    await cli('experiment download flow.tune --to all')
    for (const file of ['best', 'all/x']) expect(await readFile(`${lab.folder}/${file}`, 'utf8')).toBe('3\n')
  },
)

it(
  'starts each scheduled job once and delivers every webhook when leaders are killed',
  { timeout: 300_000 },
  async () => {
    const [port] = await freePorts(1)
    const posts: [body: string, headers: Record<string, string>][] = []
    const receiver = createServer((request, response) => {
      // The first request gets no response, so that its sender can be killed during the delivery.
      void text(request).then(
        (body) => posts.push([body, request.headers as Record<string, string>]) > 1 && response.end(),
      )
    })
    await once(receiver.listen(port, '127.0.0.1'), 'listening')
    onTestFinished(() => void receiver.close())
    await cli(`account notification settings --allow-host 127.0.0.1:${port}`)
    const [key = ''] =
      /whsec_\S+/.exec(await cli(`account notification set chat --webhook http://127.0.0.1:${port}/hook`)) ??
      []
    await mkdir(`${lab.folder}/code`)
    await writeFile(`${lab.folder}/code/run.sh`, 'true')
    const spec = 'name: tick\ncommand: sh run.sh\nresources: cpu=0.1, memory=64Mi'
    await cli('schedule set often --cron *_*_*_*_* --overlap allow -f - --code code', spec)
    const schedule = () => lab.client().call('schedules.get', { params: { schedule: 'often' } })
    const killLeaderWhen = async (what: string, condition: () => unknown) => {
      const leader = await lab.leader()
      await eventually(what, condition, 90)
      await leader.kill()
      await leader.start()
    }

    await killLeaderWhen('the first message is in flight', () => posts.length)
    await eventually('the next leader sends it again', () => posts[1])
    expect(posts[1]?.[1]['webhook-id']).toBe(posts[0]?.[1]['webhook-id'])
    const due = (await schedule()).next_run ?? ''
    await killLeaderWhen('the next tick is due', () => Date.now() >= Date.parse(due))
    await eventually('the tick is recorded', async () => (await schedule()).next_run !== due)
    await cli('schedule pause often')

    const { last_runs } = await schedule()
    const { items } = await lab.client().call('experiments.list', { query: { name: 'tick' } })
    expect(last_runs.filter(({ due_at }) => due_at === due)).toHaveLength(1)
    expect(items.map(({ id }) => id).sort()).toEqual(last_runs.map(({ experiment }) => experiment).sort())
    await eventually('every end is reported', () =>
      items.every(({ id }) => posts.slice(1).some(([body]) => body.includes(id))),
    )
    for (const post of posts)
      expect(new Webhook(key).verify(...post)).toMatchObject({
        type: 'end',
        text: 'tick succeeded',
        data: { state: 'Succeeded' },
      })
    await cli('account notification test chat')
  },
)
