<script lang="ts">
  import Circle from '@lucide/svelte/icons/circle'
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/admin-home.ts'
  import { stepStates } from '../../messages/steps.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import { accept, acceptedWarnings } from './accept.ts'

  /** Leads through the setup of a new cluster. It goes away when all steps are done. */
  const shell = getConsole()
  const { api } = shell
  const query = { page_size: 1000 }

  async function hasRunDoctor(page_token?: string): Promise<boolean> {
    const { items, next_page_token: next } = await api.call('audit.list', {
      query: { action: 'doctor.run', decision: 'allowed', page_size: 1, page_token },
    })
    return items.length > 0 || (!!next && hasRunDoctor(next))
  }

  const steps = new Reading(async () => {
    const accepted = await acceptedWarnings(api)
    if (accepted.includes('setup')) return []
    const [doctor, users, providers, backups, notifications] = await Promise.all([
      hasRunDoctor(),
      api.call('users.list', { query }),
      api.call('identityProviders.list', {}),
      api.call('backups.get', {}),
      api.call('notifications.list', { query }),
    ])
    const create = { do: 'new' }
    return [
      { title: t.runDoctor, at: href('doctor'), isDone: doctor },
      {
        title: t.addUsers,
        at: href('users', undefined, create),
        isDone: users.items.length > 1 || providers.items.length > 0,
      },
      {
        title: t.scheduleBackup,
        at: href('backups', undefined, create),
        isDone: backups.jobs.length > 0 || accepted.includes('backup'),
      },
      {
        title: t.getAlerts,
        at: href('notifications', undefined, { ...create, events: 'cluster' }),
        isDone: notifications.items.some(({ events }) => events.includes('cluster')),
      },
    ]
  })
  void steps.refresh()
</script>

{#if steps.value?.some(({ isDone }) => !isDone)}
  <Card title={t.setUp}>
    {#snippet aside()}<Button
        small
        kind="quiet"
        onclick={() => void accept(shell, 'setup').then(() => steps.refresh())}
      >
        {t.hide}
      </Button>{/snippet}
    <ol class="auto-grid" style:--column="12rem">
      {#each steps.value as { title, at, isDone } (at)}
        {const Icon = $derived(isDone ? CircleCheck : Circle)}
        <li class={{ isDone }}>
          <Icon size={15} aria-label={stepStates[isDone ? 'done' : 'todo']} /><a href={at}>{title}</a>
        </li>
      {/each}
    </ol>
  </Card>
{/if}

<style>
  li {
    display: flex;
    align-items: center;
    gap: 0.4rem;
  }
  .isDone {
    color: var(--good);
  }
  .isDone a {
    color: var(--text-3);
  }
</style>
