// From the history of a repository to the date in a failed task's hint.
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { type Line, tracedFiles } from '../../agent/node/outputs/failure/final-error.ts'
import { withAsOfHint } from '../../agent/node/outputs/failure/old-code.ts'
import { codeTimes } from '../../agent/node/outputs/failure/package-hint.ts'
import { readGitRecord, readGitState } from '../../cli/code-upload/git.ts'
import { render } from '../../contract/messages/cluster.ts'
import { gitRecordPath } from '../../contract/workload/git-record.ts'
import { commands } from '../setup/needs.ts'

it.for([true, false])(
  "takes the date from the traceback's files (with git: %s)",
  commands('git'),
  async (hasGit) => {
    const root = fs.mkdtempSync(path.join(os.tmpdir(), 'dates-'))
    onTestFinished(() => fs.rmSync(root, { recursive: true }))
    const shell = (script: string) => execFileSync('sh', ['-ec', script], { cwd: root })
    const add = (file: string, day: string) =>
      hasGit
        ? `touch ${file}; git add .; GIT_COMMITTER_DATE=${day}T12:00:00Z git -c user.name=A -c user.email=a@b commit -qm.`
        : `touch -d ${day}T12:00:00Z ${file}`
    shell(
      `mkdir src .submarine; git init -q; ${add('src/train.py', '2021-11-05')}; ${add('plot.py', '2024-02-01')}`,
    )
    const state = await readGitState(root)
    if (state)
      fs.writeFileSync(
        path.join(root, gitRecordPath),
        JSON.stringify(await readGitRecord(root, state, () => true)),
      )
    const dateAfter = async (file: string) => {
      const traced = tracedFiles([{ text: `  File "${file}", line 3, in <module>` } as Line])
      const hint = await withAsOfHint({
        error: 'TypeError: bad operand',
        isBuild: false,
        file: 'requirements.txt',
        asOf: undefined,
        now: Date.now(),
        times: () => codeTimes(root, traced, new AbortController().signal),
      })
      return hint && /--as-of ([\d-]+)/.exec(render(hint))?.[1]
    }
    expect(await dateAfter('/code/src/train.py')).toBe('2021-11-05')
    expect(await dateAfter('/usr/lib/python3/runpy.py')).toBe('2024-02-01')
  },
)
