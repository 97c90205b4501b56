<script lang="ts">
  import { t } from '../../messages/compare.ts'
  import { t as ui } from '../../messages/ui.ts'
  import Button from '../../ui/Button.svelte'
  import { unknown } from '../../ui/format.ts'
  import type { Setting } from '../../../contract/cluster/settings.ts'

  interface Props {
    settings: readonly Setting[]
    everything: boolean
    /** Index of the run that the others are compared with; -1: none. */
    base: number
    /** The table's column count. A larger colspan would distort the column widths. */
    columns: number
    /** The text to show if there are no rows. */
    none: string
  }
  const { settings, everything, base, columns, none }: Props = $props()
  const shown = $derived(settings.filter(({ differs }) => everything || differs))
  const step = 100
  let limit = $state(step)
  const brief = (value: string) => value.replaceAll(/\b([0-9a-f]{12})[0-9a-f]{52}\b/g, '$1…')
</script>

{#each shown.slice(0, limit) as { name, values, differs } (name)}
  <tr class={{ same: !differs }}>
    <th scope="row"><span class="mono" title={name}>{name}</span></th>
    {#each values as value, at (at)}
      <td>
        {#if differs && at !== base && base >= 0 && value === values[base]}
          <span class="unset" title={value ?? t.notSet}>{t.asBaseline}</span>
        {:else if value === undefined}<span class="unset" title={t.notSet}>{unknown}</span>
        {:else}<span class="mono value">{brief(value)}</span>{/if}
      </td>
    {/each}
  </tr>
{:else}
  <tr><td class="none" colspan={columns}>{none}</td></tr>
{/each}
{#if shown.length > limit}
  <tr>
    <td colspan={columns}>
      <Button small onclick={() => (limit += step)}>
        {ui.showMore(Math.min(step, shown.length - limit))}
      </Button>
    </td>
  </tr>
{/if}

<style>
  .value {
    display: block;
    max-height: 12rem;
    overflow-y: auto;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .same .value,
  .unset,
  .none {
    color: var(--text-3);
  }
</style>
