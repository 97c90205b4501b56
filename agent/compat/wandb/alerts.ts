import { z } from 'zod'
import { message } from '../../../contract/messages/cluster.ts'
import { notificationsOf } from '../../state/settings/notify.ts'
import { parse } from '../mlflow/route.ts'
import { type Context, now, placeOf, runIdOf } from './context.ts'
import { progressOf } from './row-writer.ts'
import { Warnings } from './warnings.ts'

const Alert = z.object({
  entityName: z.string(),
  projectName: z.string(),
  runName: z.string(),
  title: z.string().transform((title) => title.replaceAll(/[\p{C}\p{Zl}\p{Zp}]/gu, ' ').slice(0, 200)),
  text: z.string().transform((text) => text.slice(0, 4096)),
  severity: z.enum(['INFO', 'WARN', 'ERROR']).default('INFO'),
  /** Milliseconds for which alerts with the same title are not sent. */
  waitDuration: z.number().nullish(),
})

const hourMs = 3600_000
const alertsPerHour = 60

/** Shows `run.alert` on the run, and sends it to all of the user's notifications. */
export class Alerts {
  /** The alerts that each user has sent through this agent recently. */
  readonly #sent = new Map<string, { subject: string; time: number }[]>()

  async raise(input: unknown, context: Context): Promise<void> {
    const { deps, runs, caller } = context
    const { entityName, projectName, runName, title, text, severity, waitDuration } = parse(Alert, input)
    const run = await runs.load(caller, runIdOf(placeOf(caller, entityName, projectName), runName))
    const owner = caller.user.name
    const time = now(context)
    const subject = `${run.id} ${title}`
    const media = { type: 'text', text: `${severity}: ${text}` } as const
    await runs.appendMedia(caller, run.id, [
      { key: `alerts/${title}`, step: progressOf(run).step, time, media },
    ])
    const sent = this.#sent.get(owner) ?? []
    const isRepeat = sent.some((one) => one.subject === subject && time - one.time < (waitDuration || 60_000))
    if (isRepeat || !notificationsOf(deps.cluster.state(), owner).length) return
    const warnings = new Warnings()
    if (time - (sent.at(-alertsPerHour)?.time ?? -Infinity) < hourMs)
      warnings.add('sending some alerts', `A user can send at most ${alertsPerHour} per hour.`)
    else {
      this.#sent.set(owner, [...sent.slice(-alertsPerHour), { subject, time }])
      const notice = message('notification.alert', { run: run.name, severity, title, text })
      const alert = { owner, text: notice, at: new Date(time).toISOString() }
      // A task's writes wait on its node's disk while there is no leader.
      await runs
        .write(caller, { type: 'media', id: run.id, entries: [], alert })
        .catch((error: Error) => warnings.add(`sending the alert ${title}`, error.message))
    }
    await warnings.save(context, run.id)
  }
}
