import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { type Actor, ProblemError } from '../../../contract/index.ts'
import { templateKind } from '../../../contract/kinds/template.ts'
import { ResourceService } from '../../api/resources.ts'
import { World } from '../../api/testing/world.ts'
import { createServices, type Services } from '../../compose/services.ts'

const ana = { kind: 'user', name: 'ana', role: 'member' } as const
const eve = { ...ana, name: 'eve' }
let world: World
let services: Services

beforeEach(async () => {
  world = await World.create(2)
  for (const { name } of [ana, eve]) world.addUser(name)
  services = createServices(world.deps())
})
afterEach(async () => {
  await services.close()
  await world.close()
})

/** Returns `accepted` or the refusal. Rethrows an error that would be a 500. */
const submit = (document: object, actor: Actor = eve) =>
  services.experiments.create(actor, { name: 'job', ...document }, { dryRun: false }).then(
    () => 'accepted',
    (error: unknown) => {
      if (!(error instanceof ProblemError)) throw error
      return error.errors?.[0]?.message ?? error.message
    },
  )
const put = (fields: object, actor: Actor = eve) =>
  services.templates.put(actor, 't', templateKind.input.parse(fields))
const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at))
const sweep = { parameters: { v: 'uniform:0:1' } }

describe('CPU cost of malicious requests', () => {
  async function expectCheapRefusal(document: object) {
    const before = process.threadCpuUsage()
    expect(await submit(document)).not.toBe('accepted')
    expect(process.threadCpuUsage(before).user / 1000).toBeLessThan(700)
  }
  const putWith = (type: string, experiment: object = { command: ['a', '{{v}}'] }) =>
    put({ parameters: [{ name: 'v', type }], experiment })

  it('quickly rejects an oversized job spec with many parameter values under a long key', async () => {
    await putWith('string')
    const parameters = { ['k'.repeat(100_000)]: Object.fromEntries(times(1000, (at) => [at, 1])) }
    await expectCheapRefusal({ template: 't', parameters })
  })

  it("quickly rejects a job template's data parameter with thousands of URLs", async () => {
    await putWith('data')
    await expectCheapRefusal({ template: 't', parameters: { v: times(3000, (at) => `s3://b/${at}`) } })
  })

  it('quickly rejects many long, slightly misspelled template parameter names', async () => {
    const names = times(84, (at) => String(at).padStart(100, 'a'))
    const declared = names.slice(20)
    await put({
      parameters: declared.map((name) => ({ name })),
      experiment: { command: declared.map((name) => `{{${name}}}`) },
    })
    await expectCheapRefusal({
      template: 't',
      parameters: Object.fromEntries(names.map((name) => [name, 1])),
    })
  })

  it('quickly rejects an oversized sweep that combines a long entrypoint with many commands', () =>
    expectCheapRefusal({
      sweep,
      entrypoint: times(9000, () => 'a'),
      other: times(4000, () => ({ command: [] })),
    }))
})

it("limits the length of a job template's list parameter, even if passed as a JSON string", async () => {
  await put({ parameters: [{ name: 'v', type: 'list' }], experiment: { command: 'echo {{v}}' } })
  const v = JSON.stringify(times(5000, () => 1))
  expect(await submit({ template: 't', parameters: { v } })).toContain('at most 4096')
})

it.each(['__proto__', 'constructor', 'toString'])(
  'rejects %s as a parameter, type or template name',
  async (key) => {
    await put({ experiment: { command: 'true', resources: 'cpu=1' } })
    const odd = { [key]: { polluted: 1 } }
    for (const fields of [
      { parameters: odd },
      { type: odd },
      { template: key },
      { sweep: { parameters: odd } },
    ])
      expect(await submit({ template: 't', ...fields })).not.toBe('accepted')
    expect({}).not.toHaveProperty('polluted')
  },
)

it('rejects a pipeline or sweep whose child jobs exceed the total limits', async () => {
  const one = { command: 'echo {{v}}', sweep: { ...sweep, trials: 1000 } }
  const env = Object.fromEntries(times(4, (at) => [`A${at}`, 'x'.repeat(30_000)]))
  expect(await submit({ steps: times(30, (at) => ({ ...one, name: `s${at}` })) })).toContain('in total')
  expect(await submit({ ...one, env })).toContain('in total')
  expect(await submit(one)).toBe('accepted')
})

it("lets a job call endpoints only with the submitter's consent and scope", async () => {
  const step = { command: 'true', call_endpoints: true }
  expect(await submit(step, { ...ana, scopes: ['experiment:*'] })).toContain('endpoint:call')
  await put({ experiment: { steps: [{ name: 'a', ...step }] } })
  await services.templates.share(eve, 't', { visibility: 'everyone', shares: [] })
  expect(await submit({ template: 'eve/t' }, ana)).toContain('asks to call your endpoints')
  expect(await submit({ template: 'eve/t', call_endpoints: true }, ana)).toBe('accepted')
})

it("lets another user's job template use a secret only if the submitter explicitly lists it", async () => {
  await new ResourceService(world.deps(), 'secret').put(ana, 'token', { value: 'private', encoding: 'text' })
  const spec = { command: 'env', secrets: ['token'] }
  await put({ experiment: spec }, ana)
  expect(await submit({ template: 't' }, ana)).toBe('accepted')
  for (const experiment of [
    spec,
    { steps: [{ name: 'a', ...spec }] },
    { template: 'ana/t', command: 'steal' },
  ]) {
    await put({ experiment })
    await services.templates.share(eve, 't', { visibility: 'everyone', shares: [] })
    expect(await submit({ template: 'eve/t' }, ana)).toContain('asks for the secret')
    expect(await submit({ template: 'eve/t', secrets: [{ name: 'token' }] }, ana)).toBe('accepted')
  }
  const experiment = { command: 'true', secrets: ['token'] }
  await services.templates.put(ana, 'own', { parameters: [], experiment })
  await services.templates.share(ana, 'own', {
    visibility: 'private',
    shares: [{ with: 'user:eve', level: 'write' }],
  })
  await services.templates.put(eve, 'ana/own', {
    parameters: [],
    experiment: { ...experiment, command: 'env' },
  })
  expect(await submit({ template: 'own' }, ana)).toContain('if you trust eve')
})
