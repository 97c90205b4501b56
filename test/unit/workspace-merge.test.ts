// The CLI's listing and history, the node's repository and the session's merge, with real git.
import { execFile } from 'node:child_process'
import { cp, mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import os from 'node:os'
import path from 'node:path'
import { promisify } from 'node:util'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { warningsOf } from '../../agent/kinds/notebook/state.ts'
import { createRepository } from '../../agent/node/inputs/git/repository.ts'
import { withHistory } from '../../cli/code-upload/history.ts'
import { listDirectory } from '../../cli/code-upload/listing.ts'
import { gitEntries } from '../../cli/code-upload/upload.ts'
import type { Terminal } from '../../cli/terminal.ts'
import { displacementKinds, MergeReport } from '../../contract/notebooks/workspace.ts'
import { commands } from '../setup/needs.ts'

const exec = promisify(execFile)
const program = `
import json, os, pathlib, sys
from workspace_setup import WorkspaceSetup
given = json.loads(sys.argv[1])
sys.addaudithook(lambda event, args: event == "os.rename" and os.path.basename(args[1]) == given.get("killAt") and os.kill(os.getpid(), 9))
setup = WorkspaceSetup(pathlib.Path("code").absolute(), given, given["session"])
print(json.dumps(setup.run()))
setup.mark_reported()`

let root: string
let uploads: number
let printed: string
let displaced: string[]
const at = (...parts: string[]) => path.join(root, ...parts)
const env = () => ({
  PATH: process.env['PATH'],
  HOME: at('home'),
  PYTHONPATH: path.join(import.meta.dirname, '../../container/notebooks'),
})
const shellIn = (name: string) => async (script: string) =>
  (await exec('sh', ['-ec', script], { cwd: at(name), env: env() })).stdout.trim()
const laptop = shellIn('laptop')
const session = shellIn('code')
const files = async () => (await session('grep -rH --exclude-dir=".?*" "" * | LC_ALL=C sort')).split('\n')

beforeEach(async () => {
  root = await mkdtemp(path.join(os.tmpdir(), 'merge-'))
  uploads = 0
  printed = ''
  for (const name of ['laptop', 'code', 'home']) await mkdir(at(name))
})
afterEach(() => rm(root, { recursive: true, force: true }))

async function upload(shared = false): Promise<void> {
  const terminal = { env: env(), err: (text: string) => (printed += text) } as unknown as Terminal
  const listing = await listDirectory(terminal, at('laptop'))
  const directory = at(`upload-${++uploads}`)
  await mkdir(path.join(directory, '.submarine'), { recursive: true })
  const ofGit = listing.git ? await gitEntries(listing, listing.git) : []
  await withHistory(terminal, listing, shared, async (more) => {
    for (const { path: name, type, content, location } of [...listing.entries, ...ofGit, ...more]) {
      const to = path.join(directory, name)
      if (type === 'directory') await mkdir(to, { recursive: true })
      else await (content ? writeFile(to, content) : cp(location.toString(), to, { verbatimSymlinks: true }))
    }
  })
  await createRepository(directory, { git: listing.git }, new AbortController().signal)
}

/** Starts a session with the last upload, and returns its notes. Those about displaced files are in `displaced`. */
async function start(more: object = {}): Promise<string[]> {
  const version = `upload-${uploads}`
  const setup = {
    upload: at(version),
    version,
    session: version,
    directory: '',
    earlier: at('earlier'),
    links: [],
    ...more,
  }
  const { stdout } = await exec('python3', ['-Bc', program, JSON.stringify(setup)], { cwd: root, env: env() })
  const { notes } = MergeReport.parse(JSON.parse(stdout.trim().split('\n').at(-1) ?? ''))
  const summaries = notes.filter(({ kind }) => displacementKinds.some((one) => one === kind))
  displaced = warningsOf('lab', summaries).map(({ message }) => message)
  const others = notes.filter((note) => !summaries.includes(note))
  return others.map(({ kind, name, detail }) => `${kind} ${name} ${detail}`.trim()).sort()
}

/** Runs the `restore-files` command that a message names. */
function restore(message: string | undefined, more = ''): Promise<string> {
  const [, id] = /restore-files ([\w-]+)/.exec(message ?? '') ?? []
  return session(`python3 -B -m restore_files "$PWD" ${id} ${more}`)
}

async function change(script: string, shared = false): Promise<string[]> {
  await laptop(script)
  await upload(shared)
  return start()
}

describe('applying an upload to a workspace', { ...commands('python3', 'git'), timeout: 120_000 }, () => {
  test('applies changes once, retains both sides of a conflict, and continues after kill -9', async () => {
    await change(
      'mkdir to-file linked; for f in both.py edited gone mine mode removed theirs to-dir to-file/a linked/a linked/b; do echo old >$f; done',
    )
    await session(
      'for f in both.py edited mine mode; do echo session >$f; done; rm removed; mv linked ../outside; ln -s ../outside linked',
    )
    await laptop(
      'rm -r edited gone to-* linked/b; mkdir to-dir; chmod +x mode; ln -s mine link; for f in both.py removed theirs to-dir/a to-file linked/a; do echo new >$f; done',
    )
    await upload()
    await expect(start({ killAt: 'removed' })).rejects.toMatchObject({ signal: 'SIGKILL' })
    const notes = await start({ session: 'next' })
    expect(displaced.slice(0, 2)).toEqual([
      'The upload deleted gone, to-dir, to-file/a.',
      expect.stringContaining('restore-files upload-2'),
    ])
    expect(notes).toEqual(
      expect.arrayContaining([
        'conflict both.py both.upload.py',
        'conflict linked linked.upload',
        'restored removed',
        'retained edited',
      ]),
    )
    expect((await files()).join(' ')).toBe(
      'both.py:session both.upload.py:new edited:session link:session linked.upload/a:new linked/a:old linked/b:old ' +
        'mine:session mode:session removed:new theirs:new to-dir/a:new to-file:new',
    )
    await session('test -x mode; rm both.upload.py theirs')
    expect(await start({ session: 'next' })).toEqual(notes)
    expect(await change('true')).toEqual([])
    expect(await session('ls')).not.toMatch(/theirs|both.upload/)
  })

  test('lists a result that an upload deletes, and restores it after further starts within seven days', async () => {
    await change('echo 1 >train.py')
    await session('mkdir results; echo weights >results/best.pt')
    await change('cp -r ../code/results .')
    expect(displaced).toEqual([])
    await change('rm -r results')
    const [deleted, command] = displaced
    expect(deleted).toBe('The upload deleted results/best.pt.')
    await session('touch -d "167 hours ago" .submarine/previous/*')
    for (const version of [2, 3]) await change(`echo ${version} >train.py`)
    expect(await restore(command)).toBe('Restored results/best.pt')
    await change('echo 4 >train.py')
    expect(await files()).toEqual(['results/best.pt:weights', 'train.py:4'])
    await session('touch -d "169 hours ago" .submarine/previous/upload-3')
    await change('true')
    await expect(restore(command)).rejects.toThrow('deleted after 7 days')
  })

  test('restores what a fresh clone has deleted and reverted, and overwrites no later edit', async () => {
    await change(
      'git init -q; echo old | tee train.py >eval.py; git add .; git -c user.name=a -c user.email=a@b commit -qm one',
    )
    await change('echo new | tee train.py eval.py >new_idea.py; chmod +x train.py; ln -s train.py link')
    await change('mv ../laptop ../first; git clone -q ../first ../laptop')
    const [deleted, replaced, command] = displaced
    expect([deleted, replaced]).toEqual([
      'The upload deleted link, new_idea.py.',
      'The upload replaced eval.py, train.py.',
    ])
    await expect(restore(command, 'typo')).rejects.toThrow('has no file typo')
    expect(await restore(command, './new_idea.py')).toBe('Restored new_idea.py')
    await session('echo later >eval.py')
    const output = await restore(command)
    expect((await files()).join(' ')).toBe(
      'eval.py:later eval.restored.py:new link:new new_idea.py:new train.py:new',
    )
    await session('test -x train.py; test -L link')
    expect(await restore(output)).toContain('Restored train.py\n')
    expect(await session('cat train.py')).toBe('old')
  })

  test('counts the deleted files that it cannot name, however many conflicts there are', async () => {
    await change('for n in $(seq 100 399); do echo old >file-$n; done')
    await session('for f in file-10* file-11*; do echo session >$f; done')
    expect(await change('rm file-*; echo 1 >a')).toContain('more  10')
    expect(displaced[0]).toMatch(/^The upload deleted file-120, .*, file-144 and 255 more\.$/)
  })

  test('leaves the guests of a shared session no saved version of an excluded file', async () => {
    for (const version of [1, 2])
      await change(`mkdir -p keys; echo secret-${version} >keys/a; echo 1 >b`, true)
    await change('echo keys >.submarineignore; rm b', true)
    expect(displaced.slice(0, 2)).toEqual([
      expect.stringContaining('excludes keys/a.'),
      'The upload deleted b.',
    ])
    expect(await session('grep -r secret . || true')).toBe('')
  })

  test('takes over the files of an earlier session, and gives back the files that a mount covered', async () => {
    await laptop(
      'mkdir data ../earlier ../mount; echo old | tee a.py >data/own; echo edit >../earlier/a.py; echo x >../mount/big',
    )
    await upload()
    expect(await start({ links: [['data', at('mount')]] })).toEqual([
      'conflict a.py a.upload.py',
      'covered data data.unmounted',
    ])
    expect(await session('rm a.upload.py; echo later >a.py; ls data')).toBe('big')
    await start()
    expect(await files()).toEqual(['a.py:later', 'data/own:old'])
  })

  test('does not undo the edits and deletions of an earlier session', async () => {
    await laptop('mkdir ../earlier; echo old | tee a b c >d; echo edit >../earlier/a')
    await upload()
    const changes = Object.entries({ a: 'edited', b: 'deleted', c: 'edited' })
    expect(await start({ changes })).toEqual([])
    expect(await change('echo new >d')).toEqual([])
    expect(await files()).toEqual(['a:edit', 'c:old', 'd:new'])
  })

  const repository = `git init -qb main; git config user.name Ana; git config user.email ana@example.org
    git config http.extraHeader secret-token; echo 1 | tee a b >.env; git add .; git commit -qm one; git commit -qm two --allow-empty`

  test('retains the commits and branches of both sides', async () => {
    expect(await change(`${repository}; git tag v1`)).toEqual([])
    expect(
      await session('git status -s; git log --format=%s v1; grep -r secret-token . ../upload-1 || true'),
    ).toBe('two\none')
    await session(
      'git switch -qc idea; echo 2 >b; git commit -qam idea; git switch -q main; echo 2 >a; git commit -qam three',
    )
    expect(
      await change('git pull -q ../code main; git switch -qc next; echo 3 >a; git commit -qam four'),
    ).toEqual([])
    expect(await session('git status -sb; cat a; git log -1 --format="%s %ae" idea')).toBe(
      '## next\n3\nidea ana@example.org',
    )
    await session('echo 4 >a; git commit -qam here')
    expect(await change('echo 4 >b; git commit -qam there')).toEqual(['diverged next'])
    await session('git commit -qam files; git merge -q --no-edit upload/next; git fsck')
    expect(await session('git log --format=%s | grep here | sort')).toBe('here\nthere')
  })

  test('gives a shared session no history that has an excluded file, and no other branch', async () => {
    expect(await change(`${repository}; git branch private`, true)).toEqual([])
    expect(printed).toContain('could read .env')
    expect(await session('git status -s; git rev-list --count HEAD')).toBe('1')
    expect(await change('git rm -q .env; git commit -qm three', true)).toEqual([])
    expect(await session('git status -s; git log --all --oneline -- .env')).toBe('')
    await change('echo !.env >.submarineignore; git add .; git commit -qm four', true)
    expect(await session('git status -s; git branch; git rev-list --count HEAD')).toBe('* main\n4')
    await laptop(
      'printf -- "-----BEGIN %s KEY" PRIVATE >id; git add id; git commit -qm 5; rm id; git commit -qam 6',
    )
    await upload(true)
    expect(printed).toContain('could read id')
  })

  test.for([
    ['private', 'a b data/x'],
    ['shared', 'a'],
  ])('after files are excluded, a %s workspace has %s', async ([kind, left]) => {
    await change(`${repository}; mkdir data; echo 1 >data/x`, kind === 'shared')
    expect(await change('printf "b\\ndata" >.submarineignore', kind === 'shared')).toEqual([])
    expect((await files()).join(' ').replaceAll(':1', '')).toBe(left)
  })

  test("applies the revert of a session's commit, and retains staged changes and other worktrees", async () => {
    await change(`${repository}; git branch side`)
    await session(`echo 2 | tee a >new; git add .; git commit -qm three; git worktree add -q ../side side
      echo staged >b; git add b; echo 1 >b`)
    expect(
      await change(
        'git pull -q ../code main; git revert -n HEAD; echo 3 >b; git commit -qam four; git branch -f side',
      ),
    ).toEqual(['diverged side'])
    expect(await files()).toEqual(['a:1', 'b:3'])
    expect(await session('git status -s; git -C ../side status -s; git show stash^2:b')).toBe('staged')
    await session('git switch -qc idea')
    expect(await change('echo 4 >a')).toEqual(['other_branch idea main'])
  })
})
