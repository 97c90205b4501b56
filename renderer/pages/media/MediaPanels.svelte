<script lang="ts">
  import type { MediaKey } from '../../../contract/tracking/media.ts'
  import { t } from '../../messages/media.ts'
  import { inOrder } from '../../ui/order.ts'
  import ShowMore from '../../ui/ShowMore.svelte'
  import type { Subject } from '../runs/subjects.ts'
  import MediaPanel from './MediaPanel.svelte'

  /** Shows one panel for each key. Many keys are grouped by their prefix. */
  interface Props {
    subjects: readonly Subject[]
    keys: readonly MediaKey[]
    /** Whether all sliders choose the same step. */
    linked: boolean
  }
  const { subjects, keys, linked }: Props = $props()
  const placeOf = ({ type }: MediaKey) => ['image', 'video', 'audio', 'html', 'text', 'file'].indexOf(type)
  const ordered = $derived(keys.toSorted((a, b) => placeOf(a) - placeOf(b) || inOrder(a.key, b.key)))
  const size = 12
  const prefixOf = ({ key }: MediaKey) => (keys.length > size && /^([^/]+)\//.exec(key)?.[1]) || ''
  const groups = $derived([...Map.groupBy(ordered, prefixOf)])
  /** The chosen step of each key, or with `linked` of all. Undefined follows the newest step. */
  const steps = $state<Record<string, number | undefined>>({})
  const slotOf = (key: string) => (linked ? '' : `key:${key}`)
</script>

{#snippet panels(items: readonly MediaKey[])}
  <ShowMore {items} {size}>
    {#snippet children(shown)}
      <div class="panels">
        {#each shown as { key, type, runs } (type + key)}
          <MediaPanel
            {key}
            {type}
            named={subjects.length > 1}
            subjects={subjects.filter(({ runId }) => runId && runs.includes(runId))}
            bind:step={steps[slotOf(key)]}
          />
        {/each}
      </div>
    {/snippet}
  </ShowMore>
{/snippet}

{#if groups.length === 1}{@render panels(groups[0]![1])}
{:else}
  {#each groups as [prefix, members], at (prefix)}
    <details open={!at}>
      <summary>{prefix || t.others} <span class="muted number">{members.length}</span></summary>
      <div class="stack">{@render panels(members)}</div>
    </details>
  {/each}
{/if}

<style>
  .panels {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(19rem, 100%), 1fr));
    gap: 1.25rem 1.5rem;
  }
  summary {
    margin-bottom: 0.5rem;
    font-size: var(--size-l);
    font-weight: 600;
    cursor: pointer;
  }
</style>
