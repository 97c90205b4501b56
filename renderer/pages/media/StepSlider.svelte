<script lang="ts">
  import { t } from '../../messages/media.ts'

  /** Chooses one of the steps that were logged. At its end, `step` is undefined and follows the newest. */
  let {
    key,
    steps,
    step = $bindable(),
  }: { key: string; steps: readonly number[]; step: number | undefined } = $props()
  const last = $derived(steps.length - 1)
  const index = $derived(
    Math.max(
      0,
      steps.findLastIndex((one) => one <= (step ?? Infinity)),
    ),
  )
  const text = $derived(t.step(step ?? steps[last] ?? 0))
</script>

{#if last > 0}
  <input
    type="range"
    max={last}
    aria-label={t.stepOf(key)}
    aria-valuetext={text}
    bind:value={() => index, (to) => (step = to === last ? undefined : steps[to])}
  />
{/if}
{#if last > 0 || steps[0]}<span class="number muted" style:min-width="4.5rem">{text}</span>{/if}

<style>
  input {
    flex: 1 1 5rem;
    min-width: 0;
    max-width: 22rem;
  }
</style>
