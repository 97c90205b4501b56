import { realpath } from 'node:fs/promises'
import path from 'node:path'
import { readGitRules } from '../../cli/code-upload/git-rules.ts'
import type { HandlersOf } from '../bridge/serve.ts'

/** Gives the page the ignore rules that are outside a chosen directory, and control of its uploads. */
export const uploadHandlers = (
  env: NodeJS.ProcessEnv,
  tracker: { sent(id: string): number; cancel(id: string): void },
): HandlersOf<'uploads'> => ({
  'uploads.progress': async ({ id }) => ({ sent: tracker.sent(id) }),
  'uploads.cancel': async ({ id }) => {
    tracker.cancel(id)
    return {}
  },
  async 'uploads.gitRules'({ file, up }) {
    const isComplete = typeof file === 'string' && path.isAbsolute(file)
    const directory = isComplete ? path.resolve(file, '../'.repeat(up)) : path.sep
    return { ...readGitRules(await realpath(directory), env), isComplete }
  },
})
