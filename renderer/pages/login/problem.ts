import { ProblemError, type ProblemCode, problems } from '../../../contract/api/problem.ts'

/** Parses the login error cookie. The value is untrusted, because any service on this host can set it. */
export function problemIn(text: string): ProblemError | undefined {
  try {
    const { code, detail, hint } = JSON.parse(decodeURIComponent(text)) as Record<string, unknown>
    if (typeof code !== 'string' || !Object.hasOwn(problems, code)) return undefined
    return new ProblemError(code as ProblemCode, typeof detail === 'string' ? detail : undefined, {
      ...(typeof hint === 'string' ? { hint } : {}),
    })
  } catch {
    return undefined
  }
}
