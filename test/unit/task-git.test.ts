import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { runCli, signedInCluster } from '../../cli/testing/run-cli.ts'
import { createRepository, readRecord } from '../../agent/node/inputs/git/repository.ts'
import { gitRecordPath } from '../../contract/workload/git-record.ts'
import { needs } from '../setup/needs.ts'

describe("a task's git repository", needs.git, () => {
  let at: Awaited<ReturnType<typeof signedInCluster>>
  let project = ''
  let task = ''
  const { signal } = new AbortController()
  beforeEach(async () => {
    at = await signedInCluster()
    project = fs.mkdtempSync(path.join(at.folder, 'project-'))
    task = fs.mkdtempSync(path.join(at.folder, 'task-'))
  })
  afterEach(() => at.remove())

  const prelude = `exec 2>&1; alias git='git -c user.name=Zoë -c user.email=a@b'
    commit() { git add -A; git commit -q --allow-empty -m "$1"; }\n`
  const sh = (cwd: string, script: string) =>
    execFileSync('sh', ['-ec', prelude + script], { cwd }).toString()
  const files = `mkdir -p a/b; echo 1 > a/b/c; echo 2 > a.py; echo 3 > 'a-ü x'; chmod +x a.py; ln -s a.py link; commit first`

  /** Uploads with the CLI, and prepares the files as a node does. */
  async function submit(cwd = project): Promise<void> {
    const { stdout } = await runCli(['run', '-d', '--', 'true'], { env: { ...at.env, HOME: at.folder }, cwd })
    const { code = {} } = at.cluster.find(stdout.trim()).spec
    for (const entry of at.cluster.trees.get(code.upload ?? '') ?? []) {
      const file = path.join(task, entry.path)
      fs.mkdirSync(path.dirname(file), { recursive: true })
      if (entry.type === 'file') fs.writeFileSync(file, at.cluster.read(entry), { mode: entry.mode })
      if (entry.type === 'symlink') fs.symlinkSync(entry.target ?? '', file)
    }
    await createRepository(task, code, signal)
  }

  it('records when the code changed, and takes --as-of commit from the last commit', async () => {
    sh(
      project,
      `git init -q; mkdir sub; echo six > sub/requirements.txt; export GIT_COMMITTER_DATE='1600000000 +0000'; commit a
      echo 1 > sub/README.md; GIT_COMMITTER_DATE='1700000000 +0800'; commit b; echo 2 > sub/new.py`,
    )
    const cwd = path.join(project, 'sub')
    await submit(cwd)
    expect((await readRecord(task)).times).toEqual([1_600_000_000])
    const { stderr } = await runCli(['run', '--dry-run', '--as-of', 'commit', '--', 'true'], {
      env: at.env,
      cwd,
    })
    expect(stderr).toContain('as of 2023-11-14T22:13:20Z')
  })

  it.each([
    ['a first commit', '', ':'],
    ['a detached tag', '', 'commit second; git tag -am one v1.0; git checkout -q v1.0'],
    ['earlier tags', '', 'git tag -am one v1.0; commit b; git tag v1.1; commit c; git tag best; commit d'],
    ['a merge', '', 'git tag v1; git checkout -qb x/y; commit b; git checkout -q -; commit c; git merge x/y'],
    [
      'changes',
      '',
      'commit b; echo 4 >> a.py; rm a/b/c; ln -sf x link; echo 5 | tee new added; git add added',
    ],
    ['SHA-256 IDs', '--object-format=sha256', 'git tag v1; commit b; git config core.abbrev 9'],
  ])('git answers in a task as in the original repository with %s', async (_, options, script) => {
    sh(project, `git init -q ${options}; ${files}; ${script}`)
    await submit()
    const questions = `git diff-index --name-only HEAD; git rev-parse HEAD 'HEAD^{tree}'; git rev-parse --short HEAD
      git rev-parse --abbrev-ref HEAD; git describe --always; git describe --always --tags --dirty
      git describe --always --tags --long --match '*[0-9]*'; git log -1 --format='%H %an %ae %ad %cd %B'
      git status --porcelain; git diff; git diff HEAD; git ls-files; echo edit >> 'a-ü x'; git diff`
    expect(sh(task, questions)).toBe(sh(project, questions))
    sh(task, 'git verify-pack .git/objects/pack/*.idx')
  })

  it('git lists every changed file of a large change, and says which old contents it lacks', async () => {
    sh(project, 'git init -q; seq 250 | xargs touch; commit first; echo new | tee $(seq 240); rm 24?')
    await submit()
    expect(sh(task, 'git status --porcelain')).toBe(sh(project, 'git status --porcelain'))
    expect(sh(task, 'git diff 99')).toContain('-The committed content of this file was not uploaded.')
  })

  it("a task's repository has no history, credentials, hooks or files that were left out", async () => {
    sh(
      project,
      `git init -q; mkdir sub; echo SECRET | tee SECRET sub/old sub/.env .git/hooks/pre-commit; commit SECRET
      cd sub; rm old; echo AGE-SECRET-KEY-1 > key; head -c 2000000 /dev/zero > 'large [1]'; commit second
      echo | tee key .env; git remote add origin 'https://ana:SECRET@git.lab/a.git?token=SECRET'`,
    )
    await submit(path.join(project, 'sub'))
    expect(sh(task, `git cat-file --batch-all-objects --batch; cat ${gitRecordPath}`)).not.toMatch(
      /SECRET|\.env/,
    )
    expect(sh(task, 'git status --porcelain; git remote get-url origin; test ! -e .git/hooks')).toBe(
      ' M key\nhttps://git.lab/a.git\n',
    )
  })

  const git = { commit: 'a'.repeat(40), branch: 'main', dirty: false }

  it('git reports the commit of code that was uploaded without a git record', async () => {
    sh(task, 'echo 1 > a.py')
    await createRepository(task, { git }, signal)
    expect(sh(task, 'git log -1 --format=%H; git status -s; git describe --always')).toBe(
      `${git.commit}\naaaaaaa\n`,
    )
  })

  it("creating a task's repository follows no symlink in the code", async () => {
    sh(
      task,
      `echo invalid > ${project}/git.json; for name in .git .submarine sub; do ln -s ${project} $name; done`,
    )
    await createRepository(task, { git }, signal)
    await createRepository(task, { git, directory: 'sub' }, signal)
    sh(task, 'rm .git')
    await createRepository(task, { git }, signal)
    expect(fs.readdirSync(project)).toEqual(['git.json'])
  })
})
