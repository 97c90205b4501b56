import { randomUUID } from 'node:crypto'
import { type Actor, invalidField, permits, ProblemError } from '../../../contract/index.ts'
import type {
  Delivery,
  NotificationSettings,
  NotificationSettingsInput,
} from '../../../contract/kinds/notification.ts'
import { message } from '../../../contract/messages/cluster.ts'
import { bearerTokenOf } from '../../api/access/actors.ts'
import { authorize } from '../../api/access/authorize.ts'
import { UserSlots } from '../../api/access/user-slots.ts'
import { awaitConsistency, type Consistency, type ServiceDeps } from '../../api/context.ts'
import { type PutRequest, ResourceService } from '../../api/resources.ts'
import { withNames } from '../../state/audit/event-names.ts'
import type { Notice } from '../../state/settings/rows.ts'
import { resourceContext, smtpContext } from '../../state/nodes/sealed.ts'
import type { ResourceRow } from '../../state/state.ts'
import { checkHost, explainUntrusted, sendEmail, sendWebhook, type Webhook } from './send.ts'
import { settingsOf } from './state.ts'

export class NotificationService extends ResourceService<'notification'> {
  readonly #deps: ServiceDeps
  readonly #tests = new UserSlots(1, 'test messages in progress on one agent')

  constructor(deps: ServiceDeps) {
    super(deps, 'notification')
    this.#deps = deps
  }

  async test(actor: Actor, ref: string): Promise<Delivery> {
    const row = await this.authorized(actor, ref, 'edit')
    const at = new Date((this.#deps.now ?? Date.now)()).toISOString()
    const notice: Notice = {
      id: randomUUID(),
      at,
      event: 'test',
      text: message('notification.test', { id: row.id }),
    }
    return { at, error: await this.#tests.run(actor, () => this.deliver(actor, row, notice)) }
  }

  /** Sends a notice once and records the result. Returns the error, or null. The caller must authorize the actor. */
  async deliver(actor: Actor, row: ResourceRow, notice: Notice): Promise<string | null> {
    const error = await this.#send(actor, row, notice).then(
      () => null,
      // If every address of a host refuses the connection, the error has only a code.
      (cause: NodeJS.ErrnoException) => (cause.message || String(cause.code)).slice(0, 300).toWellFormed(),
    )
    await this.#deps.cluster.propose(
      { type: 'notification.attempt', id: row.id, notice: notice.id, error },
      actor,
    )
    return error
  }

  async settings(actor: Actor, consistency: Consistency): Promise<NotificationSettings> {
    authorize(actor, 'cluster:admin')
    await awaitConsistency(this.#deps.cluster, consistency)
    return settingsOf(this.#deps.cluster.state()).settings
  }

  async setSettings(
    actor: Actor,
    { smtp_password, ...settings }: NotificationSettingsInput,
  ): Promise<NotificationSettings> {
    authorize(actor, 'cluster:admin')
    const { cluster, seal } = this.#deps
    await cluster.barrier()
    const before = settingsOf(cluster.state())
    const { smtp } = settings
    let sealed: string | null = null
    if (smtp?.user) {
      // The stored password is never sent to another server.
      const isSame = (['host', 'port', 'security', 'user'] as const).every(
        (key) => smtp[key] === before.settings.smtp?.[key],
      )
      if (!smtp_password && !isSame)
        throw invalidField('/smtp_password', 'required for a new SMTP server or user')
      sealed = smtp_password ? await seal(smtp_password, smtpContext) : before.sealed
    }
    await cluster.propose({ type: 'notificationSettings.set', settings, sealed }, actor)
    return settings
  }

  protected override async prepare(actor: Actor, { id, fields, before }: PutRequest<'notification'>) {
    const { type, events } = fields
    if (before && before.spec.type !== type)
      throw invalidField('/type', 'cannot be changed; create another notification')
    if (events.includes('cluster')) this.#checkClusterEvent(actor, before?.owner)
    if (fields.url ?? fields.signing_key) {
      if (type === 'email') throw invalidField('/type', 'only a webhook can have a URL or a signing key')
      // Another user could otherwise receive the events of private experiments.
      if (actor.kind !== 'user' || !id.startsWith(`${actor.name}/`))
        throw new ProblemError('forbidden', `Only the owner can change the URL or the signing key of ${id}.`)
    }
    const isNewSubscriber = events.includes('cluster') && !before?.spec.events.includes('cluster')
    const data = isNewSubscriber ? { send_open_warnings: true } : {}
    if (type === 'email') return { spec: { type, events }, data }
    const webhook = await this.#updatedWebhook(actor, fields, before)
    return {
      spec: { type, events, host: new URL(webhook.url).host },
      seal: JSON.stringify(webhook),
      data,
    }
  }

  #checkClusterEvent(actor: Actor, owner: string | undefined): void {
    const state = this.#deps.cluster.state()
    if (!permits(actor, 'cluster:admin') || (owner && state.users.get(owner)?.role !== 'admin'))
      throw new ProblemError('forbidden', "Only admins can get the cluster's warnings.", {
        hint: 'Remove `cluster` from the events.',
      })
  }

  async #updatedWebhook(
    actor: Actor,
    fields: PutRequest<'notification'>['fields'],
    before: ResourceRow | undefined,
  ): Promise<Webhook> {
    // After a recovery without the cluster key, the stored values cannot be opened, and both must be given.
    const stored = fields.url && fields.signing_key ? undefined : await this.#webhookOf(actor, before)
    const { url = stored?.url, signing_key = stored?.signing_key } = fields
    if (!url || !signing_key) throw invalidField(url ? '/signing_key' : '/url', 'required for a new webhook')
    const { username, password } = new URL(url)
    if (username || password) throw invalidField('/url', 'expected a URL without a user name or password')
    checkHost(settingsOf(this.#deps.cluster.state()).settings, url)
    return { url, signing_key }
  }

  async #webhookOf(actor: Actor, row: ResourceRow | undefined): Promise<Webhook | undefined> {
    return row?.sealed
      ? (JSON.parse(await this.#deps.open(row.sealed, resourceContext(row), bearerTokenOf(actor))) as Webhook)
      : undefined
  }

  async #send(actor: Actor, row: ResourceRow, stored: Notice): Promise<void> {
    const { cluster, open } = this.#deps
    const notice = { ...stored, text: withNames(stored.text, stored.experiment?.id ?? '', [cluster.state()]) }
    const { settings, sealed } = settingsOf(cluster.state())
    const owner = cluster.state().users.get(row.owner)
    if (!owner || owner.disabled) throw new Error(`The user ${row.owner} is disabled or was deleted.`)
    if (notice.event === 'cluster' && owner.role !== 'admin')
      throw new Error(`The user ${row.owner} is no longer an admin.`)
    const webhook = await this.#webhookOf(actor, row)
    if (webhook) return sendWebhook(settings, webhook, notice).catch(explainUntrusted)
    // Members cannot change their own address, so they cannot send email to others.
    const password = sealed ? await open(sealed, smtpContext) : ''
    return sendEmail(settings, password, owner.email, notice).catch(explainUntrusted)
  }
}
