<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { getConsole } from '../../app/context.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import { eventNames, t, typeNames } from '../../messages/notifications.ts'
  import {
    newSigningKey,
    type Notification,
    notificationEvents,
  } from '../../../contract/kinds/notification.ts'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import Button from '../../ui/Button.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import SettingsDialog from './SettingsDialog.svelte'
  import { problemFrom } from '../../api/client.ts'

  /** `notification` is the one to update, or undefined to create one. */
  const { notification, close }: { notification: Notification | undefined; close: () => void } = $props()
  const { api, login, notices, router } = getConsole()
  const before = untrack(() => notification)
  const signing_key = newSigningKey()
  const isForAlerts = router.query('events') === 'cluster' && login.isAdmin
  let form = $state({
    name: before?.id ?? (isForAlerts ? 'alerts' : ''),
    type: before?.type ?? 'webhook',
    url: '',
  })
  let events = $state<Notification['events']>(before?.events ?? [isForAlerts ? 'cluster' : 'end'])
  // A former admin must be able to remove the event.
  const choices = notificationEvents.filter(
    (event) => event !== 'cluster' || login.isAdmin || before?.events.includes(event),
  )
  const url = $derived(form.type === 'webhook' ? form.url.trim() : '')
  const fields = $derived({
    name: !before && { label: words.name, at: '/path/notification' },
    type: !before && { label: t.destination, options: Object.entries(typeNames) },
    url: form.type === 'webhook' && { label: t.url, hint: before ? t.unchanged : t.urlHint },
  })

  const settings = new Reading(() => api.call('notificationSettings.get', {}))
  if (login.may('notificationSettings.set')) void settings.refresh()
  let setsServer = $state(false)
  let allows = $state(true)
  const host = $derived(URL.parse(url)?.host ?? '')
  const covers = (allowed: string) =>
    allowed === host || (allowed.startsWith('*.') && host.endsWith(allowed.slice(1)))
  const isNewHost = $derived(!!host && !!settings.value && !settings.value.webhook_hosts.some(covers))

  async function save(): Promise<undefined> {
    const old = isNewHost && allows ? await api.call('notificationSettings.get', {}) : undefined
    if (old)
      await api.call('notificationSettings.set', {
        body: { ...old, webhook_hosts: [...new Set([...old.webhook_hosts, host])] },
      })
    const { id } = await api
      .call('notifications.put', {
        params: { notification: form.name.trim() },
        body: { type: form.type, events, ...(url && { url, signing_key }) },
        headers: before ? {} : createOnly,
      })
      .catch(async (error: unknown) => {
        if (old && problemFrom(error).code !== 'outcome_unknown')
          await api.call('notificationSettings.set', { body: old }).catch(() => undefined)
        throw error
      })
    notices.good(common.saved(id))
  }
</script>

<FormDialog
  title={before ? common.editOne(before.id) : t.create}
  {close}
  {save}
  lacking={!form.name.trim() || !events.length}
>
  <TextFields bind:form {fields} />
  {#if form.type === 'email'}<p>{t.emailHint}</p>{/if}
  {#if form.type === 'email' && settings.value && !settings.value.smtp}<div>
      <Button onclick={() => (setsServer = true)}>{t.settings}</Button>
    </div>{/if}
  {#if isNewHost}<label><input type="checkbox" bind:checked={allows} />{t.allowHost(host)}</label>{/if}
  {#if url}<p>{t.keyHint}</p>
    <CodeBlock code={signing_key} />{/if}
  <fieldset>
    <legend>{t.events}</legend>
    {#each choices as event (event)}
      <label>
        <input
          type="checkbox"
          bind:checked={
            () => events.includes(event),
            (on) => (events = choices.filter((one) => (one === event ? on : events.includes(one))))
          }
        />
        {eventNames[event]}
      </label>
    {/each}
  </fieldset>
</FormDialog>
{#if setsServer && settings.value}<SettingsDialog
    settings={settings.value}
    close={() => ((setsServer = false), void settings.refresh())}
  />{/if}

<style>
  fieldset {
    display: grid;
    gap: 0.5rem;
    padding: 0.5rem 0 0;
  }
</style>
