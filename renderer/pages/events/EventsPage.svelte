<script lang="ts">
  import { untrack } from 'svelte'
  import Activity from '@lucide/svelte/icons/activity'
  import Search from '@lucide/svelte/icons/search'
  import type { Event } from '../../../contract/api/objects.ts'
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import { eventSearch } from '../../../contract/grammar/word-search.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/events.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Loading from '../../ui/Loading.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import SearchField from '../../ui/SearchField.svelte'
  import EventRows from './EventRows.svelte'
  import { isRaftEvent, merged } from './events.ts'

  const { api, cluster, login, router } = getConsole()
  const text = $derived(router.query('q').trim())
  let read = $state.raw<readonly Event[]>()
  let token = $state<string | null>(null)
  let busy = $state(false)
  let problem = $state.raw<ProblemError>()
  /** Identifies the latest search, so that stale responses are ignored. */
  let turn = 0
  const events = $derived(
    merged(cluster.events, read ?? [])
      .filter((event) => login.isAdmin || !isRaftEvent(event))
      .filter(eventSearch(text)),
  )

  const whileTypingMs = 250

  $effect(() => {
    const typing = text !== '' && untrack(() => read) !== undefined
    const timer = setTimeout(() => void look(), typing ? whileTypingMs : 0)
    return () => {
      clearTimeout(timer)
      turn++
    }
  })

  /** Loads the newest events, or older ones if a page token is given. */
  async function look(page_token?: string | null) {
    const mine = ++turn
    busy = true
    problem = undefined
    try {
      const query = {
        page_size: 100,
        ...(text ? { search: text } : {}),
        ...(page_token ? { page_token } : {}),
      }
      const value = await api.call('events.list', { query })
      if (mine !== turn) return
      read = page_token ? [...(read ?? []), ...value.items] : value.items
      token = value.next_page_token
    } catch (error) {
      if (mine === turn) problem = problemFrom(error)
    }
    if (mine === turn) busy = false
  }
</script>

{#snippet search()}
  <div class="search">
    <SearchField
      label={t.searchEvents}
      hint={t.searchBy}
      text={router.query('q')}
      change={(q) => router.setQuery({ q })}
    />
  </div>
{/snippet}

<PageHead title={t.events} actions={search} />
{#if problem}<ProblemView {problem}>
    {#snippet actions()}<Button small onclick={() => void look(token)}>{words.retry}</Button>{/snippet}
  </ProblemView>{/if}
<Card flush>
  {#if events.length}
    <EventRows {events} />
  {:else if busy || (!read && !problem)}<Loading />
  {:else if text}<EmptyState title={t.nothingFound} icon={Search}>{t.noMatch(text)}</EmptyState>
  {:else if read}<EmptyState title={t.noEvents} icon={Activity} />{/if}
  {#if token}<div class="more">
      <Button small {busy} onclick={() => void look(token)}>{t.showOlder}</Button>
    </div>{/if}
</Card>

<style>
  .search {
    width: 17rem;
  }
  .more {
    padding: 0.75rem 1rem;
  }
</style>
