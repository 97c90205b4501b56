<script lang="ts">
  import ArrowDown from '@lucide/svelte/icons/arrow-down'
  import ArrowUp from '@lucide/svelte/icons/arrow-up'
  import Trophy from '@lucide/svelte/icons/trophy'
  import { t } from '../../messages/compare.ts'
  import Button from '../../ui/Button.svelte'
  import { figuresFor, unknown } from '../../ui/format.ts'
  import { differenceOf, type MetricRow } from './results.ts'

  interface Props {
    metrics: readonly MetricRow[]
    /** Index of the run that the others are compared with; -1: none. */
    base: number
    turn: (metric: string) => void
  }
  const { metrics, base, turn }: Props = $props()
</script>

{#each metrics as { key, lower, results, winner } (key)}
  {const figure = $derived(figuresFor(results.flatMap((one) => [one?.best, one?.last])))}
  <tr>
    <th scope="row">
      <span class="metric">
        <span class="key" title={key}>{key}</span>
        <Button
          small
          kind="quiet"
          icon={lower ? ArrowDown : ArrowUp}
          label={(lower ? t.lowerWins : t.higherWins)(key)}
          onclick={() => turn(key)}
        />
      </span>
    </th>
    {#each results as result, at (at)}
      <td class="number">
        {#if result}
          {const best = $derived(result.best === winner)}
          <span class={{ best }} title={String(result.best)}>
            {figure(result.best)}
            {#if best}<Trophy size={13} /><span class="visually-hidden">{t.best}</span>{/if}
          </span>
          {#if at !== base && results[base]}
            {const { text, by } = $derived(differenceOf(result.best, results[base].best))}
            <small class={{ better: lower ? by < 0 : by > 0 }} title={t.toBaseline}>{text}</small>
          {/if}
          {#if !Object.is(result.last, result.best)}<small>{t.last(figure(result.last))}</small>{/if}
        {:else}{unknown}{/if}
      </td>
    {/each}
  </tr>
{/each}

<style>
  .metric {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: 0.25rem;
    margin-block: -0.2rem;
  }
  .key {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .best {
    display: inline-flex;
    align-items: center;
    gap: 0.3rem;
    font-weight: 650;
    color: var(--good);
  }
  small {
    color: var(--text-3);
  }
  .better {
    color: var(--good);
  }
</style>
