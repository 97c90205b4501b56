<script lang="ts">
  import { untrack } from 'svelte'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import type { Explanation } from '../../../contract/workload/scheduling.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/tasks.ts'
  import { words } from '../../messages/words.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import Card from '../../ui/Card.svelte'
  import { localTime } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import RichText from '../../ui/RichText.svelte'
  import { sentence } from '../../ui/sentence.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import { paired } from '../../messages/localized.ts'
  import { t as steps } from '../../messages/steps.ts'
  import CodeText from '../../ui/CodeText.svelte'

  type OnNode = Explanation['nodes'][number]
  const { experiment }: { experiment: Experiment } = $props()
  const { api } = getConsole()
  const id = $derived(experiment.id)
  const reading = new Reading(() => api.call('experiments.explanation', { params: { experiment: id } }))
  const why = $derived(reading.value)
  const help = $derived(paired(why?.help, why?.help_texts).map(sentence))
  const start = $derived(why?.expected_start)
  const columns = $derived<Column<OnNode>[]>([
    { key: 'node', title: words.node, cell: node },
    { key: 'why', title: t.nodeReason, cell: reasons, grow: true },
    ...(why?.nodes.some((one) => one.holders.length)
      ? [{ key: 'holders', title: t.heldBy, cell: holders }]
      : []),
  ])

  // Reload when the experiment changes, and also periodically, because other jobs affect the reason.
  const turn = $derived(`${experiment.resource_version} ${Math.floor(clock.now / 10_000)}`)
  $effect(() => {
    if (turn) untrack(() => void reading.refresh())
  })
</script>

{#snippet node({ name }: OnNode)}<a href={href('node', { name })}>{name}</a>{/snippet}
{#snippet reasons({ fits, reasons: why }: OnNode)}<span class="whole">
    {fits ? t.fits : why.map(sentence).join(' ')}
  </span>{/snippet}
{#snippet holders({ holders: held }: OnNode)}
  {#each new Map(held.map( (one) => [`${one.workload} ${one.owner}`, one] )) as [work, { workload, name: called, owner }] (work)}
    <div>
      {#if workload}
        <RichText text={t.of} {owner}>
          {#snippet name()}
            <a href={href('experiment', { id: workload })}>{called}</a>
          {/snippet}
        </RichText>
      {:else}{t.jobOf(owner)}{/if}
    </div>
  {/each}
{/snippet}

<Card title={t.pendingReason} flush>
  {#if why}
    {const main = $derived(why.summary ?? why.reason)}
    <ul>
      {#if main}<li class="main"><CodeText text={sentence(main)} /></li>{/if}
      {#if start}<li>
          {(start.confidence === 'low' ? t.guessed : t.expected)(localTime(start.at, clock.now))}
        </li>{/if}
      {#each help.filter((text) => !text.includes('`')) as text, at (at)}<li class="help">{text}</li>{/each}
      {#each why.prefetch ?? [] as progress, at (at)}<li>{sentence(progress)}</li>{/each}
    </ul>
    {#if why.position}
      <details>
        <summary>{steps.details}</summary>
        <ul>
          {#each why.rules as rule, at (at)}<li>{sentence(rule)}</li>{/each}
          <li>
            {t.position(
              why.position,
              why.ahead
                .slice(0, 3)
                .map(({ workload, name, owner }) => (workload ? t.ofOwner(name, owner) : t.jobOf(owner)))
                .join(', '),
            )}
          </li>
          {#each help.filter((text) => text.includes('`')) as text, at (at)}<li class="help">
              <CodeText {text} />
            </li>{/each}
        </ul>
        {#if why.nodes.length}<Table
            label={t.nodeReason}
            rows={why.nodes}
            {columns}
            key={(one) => one.node}
          />{/if}
      </details>
    {/if}
  {:else}<Loading problem={reading.problem} />{/if}
</Card>

<style>
  .main {
    font-weight: 550;
    color: var(--text);
  }
  summary {
    padding: 0 1rem 0.75rem;
    color: var(--text-2);
    cursor: pointer;
  }
  ul {
    display: grid;
    gap: 0.3rem;
    padding: 0.25rem 1rem 0.75rem;
    overflow-wrap: anywhere;
  }
  .help {
    font-weight: 600;
  }
</style>
