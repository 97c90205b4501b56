<script lang="ts">
  import { untrack } from 'svelte'
  import type { NotificationSettings } from '../../../contract/kinds/notification.ts'
  import { getConsole } from '../../app/context.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { securityNames, t } from '../../messages/notifications.ts'
  import { listFrom } from '../../pages/security/policy.ts'

  const { settings, close }: { settings: NotificationSettings; close: () => void } = $props()
  const { api, notices } = getConsole()
  const { smtp, webhook_hosts } = untrack(() => settings)
  let form = $state({
    webhook_hosts: webhook_hosts.join(', '),
    host: smtp?.host ?? '',
    port: String(smtp?.port ?? 587),
    security: smtp?.security ?? 'starttls',
    from: smtp?.from ?? '',
    user: smtp?.user ?? '',
    smtp_password: '',
  })
  const optional = true
  const fields = $derived({
    webhook_hosts: { label: t.hosts, hint: t.hostsHint, example: 'hooks.slack.com', optional },
    host: { label: t.server, at: '/smtp/host', optional },
    ...(form.host && {
      port: { label: t.port, at: '/smtp/port' },
      security: { label: t.security, options: Object.entries(securityNames) },
      from: { label: t.from, at: '/smtp/from' },
      user: { label: t.user, at: '/smtp/user', optional },
      smtp_password: !!form.user && {
        label: t.password,
        type: 'password' as const,
        hint: smtp?.user && t.unchanged,
      },
    }),
  })

  async function save(): Promise<undefined> {
    const { host, port, security, from, user } = form
    await api.call('notificationSettings.set', {
      body: {
        webhook_hosts: listFrom(form.webhook_hosts),
        smtp: host ? { host, port: Number(port), security, from, user: user || undefined } : null,
        smtp_password: form.smtp_password || undefined,
      },
    })
    notices.good(t.settingsSaved)
  }
</script>

<FormDialog title={t.settings} {close} {save}><TextFields bind:form {fields} /></FormDialog>
