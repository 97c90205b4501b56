import { execFileSync } from 'node:child_process'
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { extended, system } from '../../vitest.config.ts'
import { changedFiles, selectSuites } from '../full/changes.ts'
import { programs } from '../full/programs.ts'
import { renderReport } from '../full/report.ts'
import { type Options, runSuite } from '../full/run.ts'
import { reportFile, root, slowSystemTests, suites } from '../full/suites.ts'
import { allOf, commands, needs } from '../setup/needs.ts'

const touchedBy = (file: string) => selectSuites([file]).selected.map(({ name }) => name)

it('gives each slow suite a unique name, tests, and covered paths that exist', () => {
  expect(new Set(suites.map(({ name }) => name)).size).toBe(suites.length)
  const empty = suites.filter(({ files, covers }) => !files.length || !covers.length)
  expect(empty.map(({ name }) => name)).toEqual([
    'lint',
    'types',
    'unit',
    'system',
    'quick-interop',
    'typed-eslint',
  ])
  const stale = suites.flatMap(({ name, covers }) =>
    covers
      .filter((prefix) => !globSync(`${prefix}*`, { cwd: root }).length)
      .map((prefix) => `${name}: ${prefix}`),
  )
  expect(stale).toEqual([])
})

it('runs every slow test in exactly one suite', () => {
  const assigned = suites.filter(({ name }) => name !== 'oldest-docker').flatMap(({ files }) => files)
  const slow = [...slowSystemTests, ...globSync('test/{interop,proofs,electron}/**/*.test.ts', { cwd: root })]
  expect(slow).toContain('test/e2e/demo.test.ts')
  expect(slow.filter((file) => assigned.filter((one) => one === file).length !== 1)).toEqual([])
})

it('has the checks of .ci/run in the gate', () => {
  const steps = readFileSync(path.join(root, '.ci/run'), 'utf8')
    .replaceAll(' --silent', '')
    .match(/npm .*/g)
  const gate = suites.filter(({ kind }) => kind === 'gate').map(({ command }) => command)
  expect(steps?.filter((step) => !gate.includes(step))).toEqual(['npm run test:system'])
  const named = gate.flatMap((command) => command.split(' '))
  const files = globSync(system, { cwd: root, exclude: extended })
  expect(files).toContain('test/cluster/loss.test.ts')
  expect(files.filter((file) => named.filter((word) => word === file).length !== 1)).toEqual([])
})

it('has the current list of programs on its page, which `.ci/compatibility --report` writes', () => {
  const report = readFileSync(path.join(root, reportFile), 'utf8')
  expect(report).toBe(renderReport(programs, suites, [], report))
})

it('lists programs only for suites that exist, and in versions that the tests pin', () => {
  expect(Object.keys(programs).filter((name) => !suites.some((suite) => suite.name === name))).toEqual([])
  const pinning = ['test/{docker,interop,setup}/**/*.{ts,mod,xml}', 'contract/kernels/presets.ts']
  const texts = globSync(pinning, { cwd: root }).map((file) => readFileSync(path.join(root, file), 'utf8'))
  const versionsIn = (text: string) => text.match(/\b\d+(\.\d+)+|(?<=v)\d+(\.\d+)+/g) ?? []
  const pinned = new Set(texts.flatMap(versionsIn))
  const listed = Object.values(programs).flatMap(versionsIn)
  expect(listed).toContain('20.10')
  expect(listed.filter((version) => !pinned.has(version))).toEqual([])
})

it('replaces only the results of the compatibility suites that have run', () => {
  const listed = { a: 'A 1.0', b: 'B', c: 'C', d: 'D' }
  const kinds = [{ name: 'd', kind: 'gate' }] as const
  const ran = { revision: '', conditions: '' }
  const old = { name: 'a', status: 'passed', seconds: 90, counts: [2, 0, 1], ran } as const
  const before = renderReport({ a: 'A', b: 'B', gone: 'G' }, kinds, [old, { ...old, name: 'b' }], '')
  const results = [
    { name: 'a', status: 'interrupted', seconds: 1, counts: [] },
    { ...old, name: 'b', status: 'failed', counts: [] },
  ] as const
  expect(renderReport(listed, kinds, results, before).split('\n').slice(-5, -1)).toEqual([
    '| A 1.0 | `a` | passed (1 skipped) |',
    '| B | `b` | failed |',
    '| C | `c` | not run yet |',
    '| D | `d` | in the gate |',
  ])
})

it.each([
  ['agent/compat/wandb/deleted.ts', 'wandb', 'yarn'],
  ['test/interop/yarn/suite.json', 'yarn', 'wandb'],
  ['test/setup/realm.ts', 'kerberos', 'proofs'],
  ['test/onboarding/make-base.sh', 'journey', 'ldap'],
  ['test/interop/training/project/train.py', 'main-features', 'ldap'],
])('a change in %s selects the suite %s, and not %s', (file, wanted, unwanted) => {
  expect(touchedBy(file)).toContain(wanted)
  expect(touchedBy(file)).not.toContain(unwanted)
})

it('names the changed product files that no slow suite covers', () => {
  const changed = ['cli/synonyms.ts', 'cli/deleted.ts', 'CHANGELOG.md', 'raft/process.test.ts']
  expect(selectSuites(changed)).toEqual({ selected: [], uncovered: ['cli/synonyms.ts'] })
})

describe('suites in a checkout', allOf(needs.git, commands('setsid')), () => {
  let checkout: string
  const sh = (line: string) => execFileSync('sh', ['-ec', line], { cwd: checkout, stdio: 'pipe' })
  const commit = 'git add -A; git -c user.name=a -c user.email=a@b -c commit.gpgsign=false commit -m c'
  beforeEach(() => {
    checkout = mkdtempSync(path.join(tmpdir(), 'checkout-'))
    sh(
      `git init; printf 'test-results\nnode_modules' >.gitignore; for f in a b c d; do echo $f >$f; done; ${commit}`,
    )
  })
  afterEach(() => rmSync(checkout, { recursive: true }))

  async function run(lines: Record<string, string>, more: Partial<Options> = {}) {
    const { signal } = new AbortController()
    const options: Options = {
      script: 'full',
      checkout,
      timeoutMs: 60_000,
      fresh: false,
      signal,
      print: () => undefined,
      ...more,
    }
    const results = []
    for (const [name, command] of Object.entries(lines))
      results.push(await runSuite({ name, command }, options))
    return results.map(({ status, counts }) => [status, ...counts].join(' '))
  }
  const logOf = (name: string) => readFileSync(path.join(checkout, `test-results/full/${name}.log`), 'utf8')

  it('counts renamed, deleted, uncommitted and untracked files as changed', () => {
    sh(`git mv a moved; ${commit}; rm b; echo more >>c; touch 'new ü'`)
    expect(changedFiles(checkout, 'HEAD~').sort()).toEqual(['a', 'b', 'c', 'moved', 'new ü'])
  })

  it('continues after a failed suite, and repeats only the suites that have not passed', async () => {
    const lines = {
      bad: 'false',
      good: 'echo 3 passed, 0 failed, 1 skipped',
      none: 'echo 0 passed, 0 failed, 2 skipped',
    }
    expect(await run(lines)).toEqual(['failed', 'passed 3 0 1', 'skipped 0 0 2'])
    expect(await run({ bad: 'true', good: 'false', none: 'true' })).toEqual([
      'passed',
      'passed 3 0 1',
      'passed',
    ])
    expect(await run({ good: 'false' }, { fresh: true })).toEqual(['failed'])
    expect(await run({ good: 'false' })).toEqual(['failed'])
  })

  it('repeats a passed suite after any change, also one during its run', async () => {
    await run({ one: 'touch e' })
    for (const change of ['rm e', 'echo 1 >a', 'echo 2 >a', 'echo 1 >e', 'echo 2 >e', commit]) {
      sh(change)
      await run({ one: `echo "${change}"` })
      expect(logOf('one')).toContain(change)
    }
  })

  it('resumes the gate, and repeats a failure only on another commit', async () => {
    const script = 'gate'
    expect(await run({ bad: 'false', good: 'true' }, { script })).toEqual(['failed', 'passed'])
    expect(await run({ slow: 'sleep 600' }, { script, timeoutMs: 100 })).toEqual(['timed out'])
    expect(await run({ bad: 'true' })).toEqual(['passed'])
    expect(await run({ good: 'false', slow: 'true' }, { script })).toEqual(['passed', 'timed out'])
    expect(await run({ bad: 'true' }, { script, fresh: true })).toEqual(['failed'])
    sh(`touch e; ${commit}`)
    expect(await run({ bad: 'true', edits: 'touch f' }, { script })).toEqual(['passed', 'interrupted'])
    sh('rm f; git checkout HEAD~')
    expect(await run({ bad: 'true' }, { script })).toEqual(['failed'])
  })

  it('retries a compatibility suite once', async () => {
    const passesAt = (attempt: number) =>
      `echo >>test-results/${attempt}; test $(wc -l <test-results/${attempt}) = ${attempt}`
    const lines = { first: passesAt(1), second: passesAt(2), third: passesAt(3) }
    expect(await run(lines, { script: 'compatibility' })).toEqual(['passed', 'passed on a retry', 'failed'])
  })

  it('stops a suite at its time limit, and continues with the next', async () => {
    expect(await run({ a: 'sleep 600', b: 'sleep 600' }, { timeoutMs: 100 })).toEqual([
      'timed out',
      'timed out',
    ])
  })

  it("ends an interrupted suite's daemons, and deletes its temporary files", async () => {
    const stop = new AbortController()
    const first = 'setsid sleep 600 & echo "left /proc/$!/cwd $(mktemp) $SUBMARINE_TEST_SCRATCH"; wait'
    const results = run({ first, second: 'true' }, { signal: stop.signal })
    await expect.poll(() => logOf('first'), { timeout: 50_000 }).toMatch(/^left( \S+){3}$/m)
    stop.abort()
    expect(await results).toEqual(['interrupted', 'not run'])
    expect(/^left (.*)/m.exec(logOf('first'))?.[1]?.split(' ').filter(existsSync)).toEqual([])
  })
})
