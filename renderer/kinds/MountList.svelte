<script lang="ts">
  import X from '@lucide/svelte/icons/x'
  import { t } from '../messages/new-experiment.ts'
  import { words } from '../messages/words.ts'
  import Button from '../ui/Button.svelte'
  import Field from '../ui/Field.svelte'

  /** Picks things from a list. `value` has one `SOURCE[:TARGET[:MODE]]` per line. It is hidden if there is nothing to pick. */
  interface Props {
    value: string
    label: string
    at: string
    sources: readonly string[]
    /** Returns how the list shows a source. */
    titleOf?: (source: string) => string
    hint?: string
    error?: string | undefined
    /** Returns the first target of a source, where '' is the cluster's default. Without it, there are no targets. */
    targetOf?: (source: string) => string
    /** The mode that differs from the default. */
    mode?: 'ro' | 'rw'
  }
  let { value = $bindable(), label, sources, titleOf = String, targetOf, mode, ...field }: Props = $props()
  const rows = $derived(value ? value.split('\n').map((line) => (targetOf ? line.split(':') : [line])) : [])
  const write = (next: string[][]) => (value = next.map((row) => row.join(':').replace(/:+$/, '')).join('\n'))
  const set = (row: number, part: number, text: string) =>
    write(rows.with(row, Object.assign([...rows[row]!], { [part]: text })))

  function add({ currentTarget: select }: Event & { currentTarget: HTMLSelectElement }) {
    write([...rows, [select.value, targetOf?.(select.value) ?? '']])
    select.value = ''
  }
</script>

{#if sources.length || value || field.error}
  <Field {label} {...field} wide isSet={!!value}>
    {#snippet children(control)}
      {#each rows as [source = '', target = '', given], at (at)}
        <div>
          <input
            aria-label={t.sourceOf(label, at + 1)}
            class="mono"
            spellcheck="false"
            bind:value={() => source, (text) => set(at, 0, text)}
          />
          {#if targetOf}
            <input
              aria-label={t.targetOf(source)}
              class="mono"
              spellcheck="false"
              placeholder={t.defaultTarget}
              bind:value={() => target, (text) => set(at, 1, text)}
            />
          {/if}
          {#if mode}
            <label>
              <input
                type="checkbox"
                bind:checked={() => given === mode, (is) => set(at, 2, is ? mode : '')}
              />{t[mode]}
            </label>
          {/if}
          <Button
            kind="quiet"
            icon={X}
            label="{words.remove} {source}"
            onclick={() => write(rows.toSpliced(at, 1))}
          />
        </div>
      {/each}
      <select {...control} onchange={add}>
        <option value="">{t.pick}</option>
        {#each new Set(sources) as source (source)}<option
            value={source}
            disabled={rows.some(([given]) => given === source)}
          >
            {titleOf(source)}
          </option>{/each}
      </select>
    {/snippet}
  </Field>
{/if}

<style>
  div {
    display: flex;
    align-items: center;
    gap: 0.4rem;
    margin-bottom: 0.4rem;
  }
  div > input {
    min-width: 0;
  }
  div > :global(:not(input)) {
    flex: none;
  }
</style>
