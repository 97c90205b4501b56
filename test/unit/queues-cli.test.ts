import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { serve, type Served } from '../../agent/http/testing/served.ts'
import { runCli } from '../../cli/testing/run-cli.ts'

let served: Served
let env: Record<string, string>
beforeAll(async () => {
  served = await serve()
  served.world.log.propose({ type: 'team.put', name: 'vision', change: {} }, { kind: 'system' })
  env = { SUBMARINE_ADDRESS: served.origin, SUBMARINE_TOKEN: served.world.logIn() }
})
afterAll(() => served.close())
const cli = (...args: string[]) => runCli(args, { env })
const json = async (...args: string[]) => {
  const done = await cli(...args, '-o', 'json')
  expect(done).toMatchObject({ code: 0, stderr: '' })
  return JSON.parse(done.stdout) as unknown
}

describe('scheduling commands', () => {
  it('creates, edits, lists and deletes a job queue', async () => {
    const created = await json(
      'cluster',
      'queue',
      'set',
      'nightly',
      '--max-runtime',
      '12h',
      '--priority',
      'low',
      '--constraint',
      'label.pool = batch',
    )
    expect(created).toMatchObject({
      max_runtime_seconds: 43_200,
      priority: 'low',
      constraints: [{ values: ['batch'] }],
    })
    const closed = await cli(
      'cluster',
      'queue',
      'set',
      'nightly',
      '--close',
      '--max-runtime',
      'none',
      '--no-constraints',
    )
    expect(closed.stdout).toMatch(/nightly +no +0 +0 +low +high +- +- +-/)
    expect((await cli('cluster', 'queue', 'list')).stdout).toMatch(/NAME.*\ndefault +yes.*\nnightly +no/)
    expect((await cli('cluster', 'queue', 'get', 'nightly')).stdout).toMatch(/\nnightly +no/)
    expect(await cli('cluster', 'queue', 'set', 'nightly')).toMatchObject({ code: 2 })
    expect(await cli('cluster', 'queue', 'set', 'plain')).toMatchObject({ code: 0 })
    expect(
      (await cli('cluster', 'queue', 'set', 'nightly', '--constraint', 'colour = red')).stderr,
    ).toContain('unknown node attribute "colour"')
    expect(await cli('cluster', 'queue', 'delete', 'nightly')).toMatchObject({
      code: 0,
      stdout: 'Deleted queue nightly.\n',
    })
    expect(await cli('cluster', 'queue', 'delete', 'nightly')).toMatchObject({ code: 3 })
  })

  it('sets, validates, lists and deletes a quota', async () => {
    expect(await cli('cluster', 'quota', 'set', 'team:vision', '--guaranteed-gpu', '4')).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('Guarantees add up to 4 GPUs, but the cluster has 0') as string,
    })
    const set = await json(
      'cluster',
      'quota',
      'set',
      'team:vision',
      '--gpu',
      '8',
      '--memory',
      '512Gi',
      '--gpu-hours-month',
      '100.5',
    )
    expect(set).toMatchObject({
      limits: { gpu: 8, memory: 512 * 1024 ** 3, gpu_hours_month: 100.5 },
      guaranteed_gpu: 4,
    })
    expect(
      (await cli('cluster', 'quota', 'set', 'team:vision', '--gpu', 'none', '--weight', '2')).stdout,
    ).toMatch(/team:vision +- +4 .*512 GiB.* 2\n/)
    expect(await json('cluster', 'quota', 'list')).toMatchObject({
      items: [{ subject: 'team:vision', weight: 2 }],
    })
    expect(await cli('cluster', 'quota', 'set', 'vision', '--gpu', '1')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('user:NAME') as string,
    })
    expect((await cli('cluster', 'quota', 'set', 'user:*', '--gpu', 'many')).stderr).toContain(
      'expected a whole number, or none',
    )
    expect((await cli('cluster', 'quota', 'set', 'user:*', '--weight', '0')).stderr).toContain(
      'expected a number greater than 0',
    )
    expect(await json('cluster', 'quota', 'get', 'team:vision')).toMatchObject({
      subject: 'team:vision',
      weight: 2,
    })
    expect(await cli('cluster', 'quota', 'delete', 'team:vision')).toMatchObject({ code: 0 })
    expect(await cli('cluster', 'quota', 'get', 'team:vision')).toMatchObject({ code: 3 })
  })

  it("requires a unit for a memory quota, and deletes a team's quota when the team is deleted", async () => {
    await cli('team', 'set', 'guests')
    expect((await cli('cluster', 'quota', 'set', 'team:guests', '--memory', '64')).stderr).toContain(
      'such as 64Gi',
    )
    expect(await cli('cluster', 'quota', 'set', 'team:guests', '--memory', '0')).toMatchObject({ code: 0 })
    expect(await cli('team', 'delete', 'guests', '--yes')).toMatchObject({ code: 0 })
    expect((await cli('cluster', 'quota', 'list')).stdout).not.toContain('guests')
  })

  it('creates and deletes a resource reservation, and rejects an overlapping one', async () => {
    const reserve = (...more: string[]) =>
      cli('cluster', 'reservation', 'create', 'course', '--for', 'team:vision', '--node', 'host-2', ...more)
    expect((await reserve()).stderr).toContain('Exactly one of --to and --duration')
    expect((await reserve('--from', '2030-02-30', '--duration', '4h')).stderr).toContain(
      '2030-02-30 is not a valid date',
    )
    const created = await reserve('--from', '2030-01-31T08:00:00Z', '--duration', '4h')
    expect(created).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/course .* host-2 +whole node/) as string,
    })
    expect((await cli('cluster', 'reservation', 'list')).stdout).toMatch(
      /course +res-\S+ +team:vision +host-2 +whole node +2030-01-31 \d\d:00:00 \S+ +2030-01-31 \d\d:00:00 /,
    )
    expect((await cli('node', 'get', 'host-2')).stdout).toMatch(
      /whole node for team:vision from .*\(course\)/,
    )
    expect((await cli('node', 'list')).stdout).toMatch(/host-2 +whole node for team:vision from/)
    expect(await json('node', 'list')).toMatchObject({ reservations: [{ name: 'course' }] })
    const twice = await reserve('--from', '2030-01-31T11:00:00Z', '--duration', '4h')
    expect(twice).toMatchObject({
      code: 5,
      stderr: expect.stringMatching(
        /host-2 is already reserved \(course\).*\nhint: Choose another time/,
      ) as string,
    })
    expect((await cli('team', 'delete', 'vision', '--yes')).stderr).toContain(
      'Reservation course is only for team vision.',
    )
    expect(await cli('cluster', 'reservation', 'delete', 'course')).toMatchObject({ code: 0 })
  })

  it('reports usage and cost as a table and as CSV', async () => {
    const { world } = served
    await json('cluster', 'config', 'set', 'currency', 'CHF')
    await json('cluster', 'config', 'set', 'cpu-price', '0.5')
    const [task = ''] = world.submit('exp-1', { name: 'train' })
    world.run('exp-1')
    world.finish(task)
    const usage = await cli('cluster', 'usage')
    expect(usage).toMatchObject({ code: 0, stderr: '' })
    expect(usage.stdout).toMatch(
      /USER +ATTEMPTS.*CHF\nadmin +1 +0.00 +0.00 +0.00 +0.00 +1.00 +1.00 +0.50\ntotal +1 /,
    )
    expect((await cli('cluster', 'usage', '--by', 'month')).stdout).toMatch(/MAX-WAIT\n2026-03 .* - +-\n/)
    const csv = await cli('cluster', 'usage', '--by', 'detail', '--csv')
    expect(csv.stdout).toBe(
      'day,user,team,workload,attempts,gpu_hours,cpu_hours,memory_gib_hours,wasted_gpu_hours,idle_gpu_hours,money,endpoint,requests,prompt_tokens,completion_tokens,month,gpu_starts,mean_wait_seconds,max_wait_seconds,suspended_gpu_hours\r\n2026-03-01,admin,,train,1,0,1,1,0,0,0.5,,0,0,0,,0,,,0\r\n',
    )
    expect(await cli('cluster', 'usage', '--csv', '-o', 'json')).toMatchObject({ code: 2, stdout: '' })
    expect(await cli('cluster', 'usage', '--from', '2026-04-01', '--to', '2026-03-01')).toMatchObject({
      code: 2,
    })
  })
})

describe('CLI confirmations, warnings and hints', () => {
  beforeAll(() => {
    for (const node of ['node-1', 'node-2', 'node-3'])
      served.world.log.liveness.set(node, { liveness: 'ready', silent_ms: 0, usage: null })
  })

  it('warns before powering off a Raft voter, and fails if the quorum would be lost', async () => {
    served.world.answerPings()
    const drain = () => cli('node', 'drain', 'host-2', '--power-off')
    expect(await drain()).toMatchObject({
      code: 0,
      stderr: expect.stringContaining('No other node can take over as voter') as string,
    })
    const { liveness } = served.world.log
    liveness.set('node-3', { liveness: 'unreachable', silent_ms: 60_000, usage: null })
    expect(await drain()).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('cannot accept changes') as string,
    })
    liveness.set('node-3', { liveness: 'ready', silent_ms: 0, usage: null })
    await cli('node', 'uncordon', 'host-2')
  })

  it('`cluster compute list` shows the default compute cluster', async () => {
    expect((await cli('cluster', 'compute', 'list')).stderr).toBe('Default compute cluster: local\n')
  })

  it('the CLI requires --yes to remove a node when it runs non-interactively', async () => {
    expect(await cli('node', 'remove', 'host-3')).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('Use --yes to confirm') as string,
    })
    expect(await json('node', 'get', 'host-3')).toMatchObject({ name: 'host-3' })
    await json(
      'cluster',
      'reservation',
      'create',
      'last',
      '--for',
      'team:vision',
      '--node',
      'host-3',
      '--duration',
      '1h',
    )
    expect(await cli('node', 'remove', 'host-3', '--yes', '--force')).toMatchObject({
      code: 0,
      stdout: 'host-3 (node-3) removed\n',
      stderr: expect.stringMatching(
        /Reservation last was deleted with the node.\nTwo nodes remain/,
      ) as string,
    })
  })

  it('the CLI prints each job submission error once and exits with 2', async () => {
    const nowhere = await cli('run', '--no-upload', '--queue', 'nigthly', '--dry-run', '--', 'true')
    expect(nowhere.code).toBe(2)
    expect(nowhere.stderr.match(/queue \S+ not found/g)).toHaveLength(1)
    const never = await cli('run', '--no-upload', '--gpu', '4', '--dry-run', '--', 'true')
    expect(never.code).toBe(2)
    const unmet = await cli('run', '--no-upload', '--constraint', 'label.pool = a', '--dry-run', '--', 'true')
    expect(unmet).toMatchObject({
      code: 2,
      stderr: expect.stringMatching(/hint: Change the constraint/) as string,
    })
  })

  it('`node drain` accepts a task grace period of at most one hour', async () => {
    expect((await cli('node', 'drain', 'host-2', '--grace', '2h')).stderr).toContain('expected at most 1h')
    expect((await cli('node', 'drain', '--help')).stdout).not.toContain('(default: "")')
    expect(await cli('node', 'drain', 'host-2', '--grace', '2 mins')).toMatchObject({ code: 0 })
    expect(await cli('node', 'uncordon', 'host-2')).toMatchObject({ code: 0 })
  })

  it('cordoning a node that is being drained does not cancel the drain', async () => {
    await cli('node', 'drain', 'host-2', '--deadline', '2h')
    expect((await cli('node', 'cordon', 'host-2')).stdout).toContain('still draining')
    expect((await cli('node', 'list')).stdout).toMatch(/host-2 .*, drained/)
    await cli('node', 'uncordon', 'host-2')
  })

  it('prints a hint when a queue constraint or a shared GPU request cannot be satisfied', async () => {
    await cli('cluster', 'queue', 'set', 'far', '--constraint', 'label.pool = a')
    const far = await cli('run', '--no-upload', '--queue', 'far', '--dry-run', '--', 'true')
    expect(far.stderr).toContain('hint: Queue far sets this constraint')
    await cli('cluster', 'queue', 'delete', 'far')
    const share = await cli('run', '--no-upload', '--gpu-share', '4Gi', '--dry-run', '--', 'true')
    expect(share.stderr).toContain('`--share-gpu`')
  })

  it('the dry run of a job array shows which tasks would start now and how many would wait', async () => {
    const plan = await cli('run', '--no-upload', '--cpu', '8', '--array', '0-4', '--dry-run', '--', 'true')
    expect(plan.code).toBe(0)
    expect(plan.stdout).toMatch(
      /worker-0 on host-\d\n(.*\n)* +and \d more tasks when capacity is available\n/,
    )
  })

  it('shows the scheduling options of an experiment', async () => {
    const created = await cli(
      'run',
      '--no-upload',
      '-d',
      '--array',
      '2-5%2',
      '--retries',
      '3',
      '--priority',
      'low',
      '--',
      'true',
    )
    const shown = await cli('experiment', 'get', created.stdout.trim())
    expect(shown.stdout).toMatch(
      /queue +default\npriority +low\nretries +3 \(.*\)\narray +4 tasks \(2-5\), at most 2 at a time\n/,
    )
  })

  it('refuses to import a directory as an image', async () => {
    const done = await cli('image', 'import', '/tmp')
    expect(done).toMatchObject({
      code: 2,
      stderr: expect.stringContaining('/tmp is not a regular file') as string,
    })
  })
})

it('warns about placement constraints that use the old name of a renamed node', async () => {
  const { name } = (await json('node', 'get', 'node-1')) as { name: string }
  await json('cluster', 'queue', 'set', 'pinned', '--constraint', `node = ${name}`)
  const submit = async (...options: string[]) =>
    (
      await cli('run', '--no-upload', '-d', '--cpu', '1', '--memory', '1Gi', ...options, '--', 'true')
    ).stdout.trim()
  const pinned = await submit('--constraint', `node in (${name}, elsewhere)`)
  await submit()
  expect((await cli('node', 'rename', 'node-1', 'first')).stderr).toBe(
    `warning: Constraints still refer to the old name ${name} in: queue pinned, ${pinned}\n`,
  )
  expect(await cli('node', 'rename', 'first', name)).toMatchObject({ code: 0, stderr: '' })
})
