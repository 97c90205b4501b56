<script lang="ts">
  import { onMount } from 'svelte'
  import type { Event } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/overview.ts'
  import Card from '../../ui/Card.svelte'
  import EventRows from '../events/EventRows.svelte'
  import { isRaftEvent, merged, withoutDuplicateTaskEvents } from '../events/events.ts'

  const { api, cluster, login } = getConsole()
  let read = $state.raw<readonly Event[]>([])
  const events = $derived(
    withoutDuplicateTaskEvents(merged(cluster.events, read), cluster.experiments)
      .filter((event) => login.isAdmin || !isRaftEvent(event))
      .slice(0, 10),
  )

  onMount(async () => {
    // Ignore errors in this preview. The Events page reports them.
    const page = await api.call('events.list', { query: { page_size: 40 } }).catch(() => undefined)
    read = page?.items ?? []
  })
</script>

<Card title={t.activity} flush>
  {#snippet aside()}<a href={href('events')}>{t.all}</a>{/snippet}
  {#if events.length}<EventRows {events} brief />{:else}<p>{t.noActivity}</p>{/if}
</Card>

<style>
  p {
    padding: 0.25rem 1rem 1rem;
    color: var(--text-3);
  }
</style>
