<script lang="ts">
  import { clock } from '../state/clock.svelte.ts'
  import { formatUtc } from '../../contract/grammar/duration.ts'
  import { ago, localTime, unknown } from './format.ts'

  interface Props {
    at: string | null
    /** `3m ago` instead of the time itself. */
    relative?: boolean
  }
  const { at, relative = false }: Props = $props()

  /** The full date is formatted only on hover, because the date formatter is slow to load. */
  let pointedAt = $state(false)
</script>

{#if at === null}
  <span>{unknown}</span>
{:else}
  <time
    class="number"
    datetime={at}
    title={relative && pointedAt ? `${localTime(at, clock.now)} · ${formatUtc(at)}` : formatUtc(at)}
    onpointerenter={() => (pointedAt = true)}
  >
    {relative ? ago(at, clock.now) : localTime(at, clock.now)}
  </time>
{/if}

<style>
  time,
  span {
    white-space: nowrap;
  }
</style>
