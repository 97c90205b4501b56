<script lang="ts">
  import { clock } from '../state/clock.svelte.ts'
  import { duration, timeSpan } from './format.ts'

  interface Props {
    from: string | null
    to: string | null
  }
  const { from, to }: Props = $props()
  const isBrief = $derived(from && to && Date.parse(to) - Date.parse(from) < 1000)
</script>

<span class="number">{isBrief ? `<${timeSpan(1)}` : duration(from, to, to === null ? clock.now : 0)}</span>

<style>
  span {
    white-space: nowrap;
  }
</style>
