<script lang="ts">
  import { ProblemError } from '../../../contract/api/problem.ts'
  import type { Notification, NotificationSettings } from '../../../contract/kinds/notification.ts'
  import { getConsole } from '../../app/context.ts'
  import { eventNames, t, typeNames } from '../../messages/notifications.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import Time from '../../ui/Time.svelte'
  import ResourcePage from '../ResourcePage.svelte'
  import { icon } from './icon.ts'
  import NotificationDialog from './NotificationDialog.svelte'
  import SettingsDialog from './SettingsDialog.svelte'

  const { api, login, notices } = getConsole()
  const columns = $derived([
    { key: 'destination', title: t.destination, cell: destination },
    { key: 'events', title: t.events, cell: events },
    { key: 'delivery', title: t.lastDelivery, cell: delivery },
  ])
  let settings = $state.raw<NotificationSettings>()
  let testing = $state<string>()

  const openSettings = () =>
    api.call('notificationSettings.get', {}).then(
      (read) => (settings = read),
      (error: unknown) => notices.bad(t.settings, error),
    )

  async function test(id: string) {
    testing = id
    try {
      const { error } = await api.call('notifications.test', { params: { notification: id } })
      if (error) notices.bad(t.failed, new ProblemError('source_failed', error, { hint: t.failedHint }))
      else notices.good(t.delivered)
    } catch (error) {
      notices.bad(t.failed, error)
    }
    if (testing === id) testing = undefined
  }
</script>

{#snippet destination({ type, host }: Notification)}{typeNames[type]}{#if host}<br /><code>
      {host}
    </code>{/if}{/snippet}
{#snippet events(one: Notification)}<p class="wraps">
    {one.events.map((event) => eventNames[event]).join(', ')}
  </p>{/snippet}
{#snippet delivery({ id, last_delivery: last, pending, dropped }: Notification)}
  {#if last}
    <p class="wraps">
      <Badge tone={last.error ? 'bad' : 'good'}>{last.error ? t.failed : t.delivered}</Badge>
      <Time at={last.at} relative />
    </p>
    {#if last.error}<p class="wraps">{last.error}</p>{/if}
  {/if}
  {#if pending || dropped}<p class="wraps">{t.backlog(pending, dropped)}</p>{/if}
  {#if login.may('notifications.put')}<p class="wraps">
      <Button small busy={testing === id} onclick={() => void test(id)}>{t.test}</Button>
    </p>{/if}
{/snippet}

<ResourcePage kind="notification" {icon} texts={t} {columns} live>
  {#snippet form(notification, close)}<NotificationDialog {notification} {close} />{/snippet}
  {#if login.may('notificationSettings.set')}<p class="settings">
      <Button onclick={() => void openSettings()}>{t.settings}</Button>
    </p>{/if}
</ResourcePage>
{#if settings}<SettingsDialog {settings} close={() => (settings = undefined)} />{/if}

<style>
  .settings {
    margin-bottom: 1rem;
  }
</style>
