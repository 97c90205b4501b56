// Checks the shipped packages for known vulnerabilities, if the registry supports audits.
import { spawnSync } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { describe, expect, test } from 'vitest'
import { z } from 'zod'
import { outside } from '../../setup/needs.ts'

const Report = z.object({
  vulnerabilities: z.record(
    z.string(),
    z.object({ severity: z.string(), range: z.string(), fixAvailable: z.unknown() }),
  ),
})

const cwd = fileURLToPath(new URL('../../..', import.meta.url))

/** Returns undefined if the registry does not provide an audit. */
function audit(): z.infer<typeof Report> | undefined {
  const { stdout } = spawnSync('npm', ['audit', '--omit=dev', '--json'], {
    cwd,
    encoding: 'utf8',
    timeout: 30_000,
  })
  try {
    return Report.safeParse(JSON.parse(stdout)).data
  } catch {
    return undefined
  }
}

const report = audit()

describe('shipped packages', outside(report !== undefined, 'the audit of the npm registry'), () => {
  test('ships no package with a known high or critical vulnerability', () => {
    const severe = Object.entries(report?.vulnerabilities ?? {}).filter(([, { severity }]) =>
      ['high', 'critical'].includes(severity),
    )
    expect(severe).toEqual([])
  })
})
