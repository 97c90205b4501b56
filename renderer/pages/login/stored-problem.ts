import type { ProblemError } from '../../../contract/api/problem.ts'
import { translated } from '../../messages/problems.ts'
import { problemIn } from './problem.ts'

const cookie = 'submarine_login_problem'

/** Returns and clears the error that the agent stored in a cookie after a failed provider login. */
export function takeStoredProblem(): ProblemError | undefined {
  const text = document.cookie
    .split('; ')
    .find((part) => part.startsWith(`${cookie}=`))
    ?.slice(cookie.length + 1)
  if (!text) return undefined
  document.cookie = `${cookie}=; Path=/; Max-Age=0; SameSite=Strict`
  const problem = problemIn(text)
  return problem && translated(problem)
}
