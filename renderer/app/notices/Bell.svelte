<script lang="ts">
  import Bell from '@lucide/svelte/icons/bell'
  import { t } from '../../messages/notices.ts'
  import { getConsole } from '../context.ts'
  import { finishedSince } from './ended.ts'

  const { cluster, notices, login } = getConsole()
  let open = $state(false)
  const ended = $derived(finishedSince(cluster.experiments, login, notices.since))
  /** Success messages do not count: the user already saw them. */
  const unseen = $derived(
    notices.past.filter(({ kind, at }) => kind === 'bad' && at > notices.seen).length +
      ended.filter(({ finished_at }) => Date.parse(finished_at ?? '') > notices.seen).length,
  )

  function close() {
    open = false
    notices.look()
  }
</script>

<button
  class="bell"
  type="button"
  aria-label={unseen ? t.unseen(unseen) : t.notices}
  title={t.notices}
  onclick={() => (open = true)}
>
  <Bell size={15} />{#if unseen}<span class="number">{unseen}</span>{/if}
</button>
{#if open}
  {#await import('./NoticeList.svelte') then { default: NoticeList }}<NoticeList {ended} {close} />{/await}
{/if}
