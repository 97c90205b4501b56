import assert from 'node:assert/strict'
import { readFile } from 'node:fs/promises'
import { setTimeout as delay } from 'node:timers/promises'
import { type Agent, type Lab, password, patientClient } from '../../test/cluster/lab.ts'
import { newcomer } from './jobs.ts'

/** A running cluster, and clients that use a follower. The other follower is the `spare`, which may be stopped. */
export type Site = Awaited<ReturnType<typeof siteOf>>

export async function siteOf(lab: Lab, cli: string) {
  const leader = await lab.leader()
  const [follower, spare] = lab.agents.filter((agent) => agent !== leader)
  assert.ok(follower && spare)
  const admin = patientClient([follower], () => lab.token)
  const logIn = async (user: string) => {
    const { token } = await admin.call('login.create', { body: { user, password } })
    return patientClient([follower], () => token)
  }
  return { lab, cli, follower, spare, admin, member: await logIn('user0'), newcomer: await logIn(newcomer) }
}

/** Returns how long the work took, in ms. */
export async function timed(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now()
  await work()
  return performance.now() - began
}

/** Polls until the check returns a true value without an error. The result is late by 10 ms or 2 %. */
export async function until(what: string, check: () => unknown, seconds = 180): Promise<void> {
  const began = performance.now()
  for (let cause: unknown; ;) {
    try {
      if (await check()) return
    } catch (error) {
      cause = error
    }
    const waited = performance.now() - began
    if (waited > seconds * 1000)
      throw new Error(`Timed out after ${seconds} s waiting until ${what}.`, { cause })
    await delay(Math.max(10, waited / 50))
  }
}

/** Returns the sum over the agents of the numbers that a pattern captures in a file of /proc/PID. */
export async function procTotal(agents: readonly Agent[], file: string, pattern: RegExp): Promise<number> {
  const texts = await Promise.all(agents.map((one) => readFile(`/proc/${one.process?.pid}/${file}`, 'utf8')))
  return texts.flatMap((text) => pattern.exec(text)?.slice(1)).reduce((sum, one) => sum + Number(one), 0)
}
