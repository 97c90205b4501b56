import { execFileSync } from 'node:child_process'
import { existsSync, globSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { changedFiles, selectSuites } from '../full/changes.ts'
import { resultsDirectory, runSuites } from '../full/run.ts'
import { root, slowSystemTests, suites } from '../full/suites.ts'
import { allOf, commands, needs } from '../setup/needs.ts'

const touchedBy = (file: string) => selectSuites([file]).selected.map(({ name }) => name)

it('gives each slow suite a unique name, tests, and covered paths that exist', () => {
  expect(new Set(suites.map(({ name }) => name)).size).toBe(suites.length)
  const empty = suites.filter(({ files, covers }) => !files.length || !covers.length)
  expect(empty.map(({ name }) => name)).toEqual(['lint', 'types', 'unit', 'system'])
  const stale = suites.flatMap(({ name, covers }) =>
    covers
      .filter((prefix) => !globSync(`${prefix}*`, { cwd: root }).length)
      .map((prefix) => `${name}: ${prefix}`),
  )
  expect(stale).toEqual([])
})

it('runs every slow test in a suite of .ci/full', () => {
  const assigned = suites.filter(({ name }) => name !== 'oldest-docker').flatMap(({ files }) => files)
  const slow = [...slowSystemTests, ...globSync('test/{interop,proofs,electron}/**/*.test.ts', { cwd: root })]
  expect(slow).toContain('test/e2e/demo.test.ts')
  expect(slow.filter((file) => !assigned.includes(file))).toEqual([])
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

describe('.ci/full in a checkout', allOf(needs.git, commands('setsid')), () => {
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

  async function run(lines: Record<string, string>, more = {}) {
    const all = Object.entries(lines).map(([name, command]) => ({ name, command }))
    const { signal } = new AbortController()
    const options = { checkout, timeoutMs: 60_000, fresh: false, signal, print: () => undefined, ...more }
    return (await runSuites(all, options)).map(({ status, counts }) => [status, ...counts].join(' '))
  }
  const logOf = (name: string) => readFileSync(path.join(checkout, resultsDirectory, `${name}.log`), 'utf8')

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
    expect(await run({ ...lines, bad: 'true' })).toEqual(['passed', 'passed earlier 3 0 1', 'skipped 0 0 2'])
    expect(await run({ good: 'false' }, { fresh: true })).toEqual(['failed'])
    expect(await run({ good: 'false' })).toEqual(['failed'])
  })

  it('repeats a passed suite after any change, also one during its run', async () => {
    await run({ one: 'touch e' })
    for (const change of ['rm e', 'echo 1 >a', 'echo 2 >a', 'echo 1 >e', 'echo 2 >e', commit]) {
      sh(change)
      expect(await run({ one: 'true' }), change).toEqual(['passed'])
    }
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
