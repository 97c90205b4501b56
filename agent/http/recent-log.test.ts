import { expect, it } from 'vitest'
import { AgentLog, AgentLogQuery, mostAgentLines } from '../../contract/index.ts'
import { createLog } from './log.ts'
import { RecentLog } from './recent-log.ts'

const start = () => {
  const recent = new RecentLog()
  const log = createLog('info', { write: () => undefined }, (line) => recent.add(line))
  const read = (query: object = {}) => AgentLog.parse(recent.read(AgentLogQuery.parse(query)))
  return {
    log: log.child({ agent: 'node-1' }),
    read,
    messages: (query = {}) => read(query).lines.map((line) => line.message),
  }
}

it("returns the agent's recent log lines with their level, message, context and stack", () => {
  const { log, read } = start()
  log.debug('not written, not kept')
  log.warn({ err: new Error('no route'), task: 't-1', gpus: 2 }, 'trying again')
  expect(read().lines).toEqual([
    {
      time: expect.stringMatching(/Z$/),
      level: 'warn',
      message: 'trying again: no route',
      about: 'task=t-1 gpus=2',
      stack: expect.stringContaining('recent-log.test.ts'),
    },
  ])
})

it('redacts credentials in recent log lines', () => {
  const { log, read } = start()
  const where = 'https://ana:hunter2@git.lab'
  log.info({ where, password: 'hunter2', err: new Error('refused: sdc_a1') }, 'Bearer sdc_b2')
  expect(read().lines).toHaveLength(1)
  expect(JSON.stringify(read())).not.toMatch(/hunter2|sdc_\w/)
})

it("filters the agent's recent log lines by cursor, level and tail", () => {
  const { log, read, messages } = start()
  log.info('one')
  log.error('two')
  const { next } = read()
  expect(messages({ after: next })).toEqual([])
  log.info('three')
  expect(messages({ after: next })).toEqual(['three'])
  expect(messages({ level: 'warn' })).toEqual(['two'])
  expect(messages({ tail: '2' })).toEqual(['two', 'three'])
  expect(messages({ tail: '0' })).toEqual([])
  // A restarted agent does not recognize the cursor, so it returns all its lines.
  expect(start().read({ after: next }).lines).toEqual([])
  expect(messages({ after: 'another:2' })).toEqual(['one', 'two', 'three'])
})

it("drops the oldest lines when the agent's in-memory log exceeds its line or size limit", () => {
  const { log, read, messages } = start()
  const { next } = read()
  for (let at = 0; at < mostAgentLines + 5; at++) log.info(`line ${at}`)
  expect(messages()).toHaveLength(mostAgentLines)
  expect(messages({ after: next })[0]).toBe('line 5')
  for (let at = 0; at < 3; at++) log.info({ long: 'x'.repeat(400_000) }, `long ${at}`)
  expect(messages()).toEqual(['long 1', 'long 2'])
})
