<script lang="ts">
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/code-changes.ts'
  import { t as summary } from '../../messages/job-summary.ts'
  import Card from '../../ui/Card.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'

  const { experiment }: { experiment: Experiment } = $props()
  const { api } = getConsole()
  const mostLines = 5000
  const id = $derived(experiment.id)
  const git = $derived(experiment.spec.code?.git)
  const isDirty = $derived(git?.dirty ?? false)
  const loading = $derived(isDirty ? read(id) : Promise.resolve(''))

  async function read(experiment: string): Promise<string | ProblemError> {
    try {
      return await (await api.raw('experiments.code_diff', { params: { experiment } })).text()
    } catch (error) {
      const problem = problemFrom(error)
      return problem.code === 'not_found' ? '' : problem
    }
  }
</script>

{#if git}
  <Card title={t.title}>
    <p>
      {t.commit} <code>{git.commit}</code>{git.branch ? ` (${git.branch})` : ''}
      {isDirty ? summary.dirty : ''}
    </p>
    {#await loading}
      <Loading />
    {:then diff}
      {#if typeof diff !== 'string'}
        {#if diff.code === 'forbidden'}<p class="muted">{t.forbidden}</p>{:else}<ProblemView
            problem={diff}
          />{/if}
      {:else if diff}
        {const lines = $derived(diff.trimEnd().split('\n'))}
        <div class="diff">
          <pre>{#each lines.slice(0, mostLines) as line, at (at)}<span
                class={{ added: line.startsWith('+'), removed: line.startsWith('-') }}>{line}</span
              >{/each}</pre>
          <span class="copy"><CopyButton text={diff} what={t.diff} /></span>
        </div>
        {#if lines.length > mostLines}<p class="muted">{t.shortened(mostLines)}</p>{/if}
      {:else}<p class="muted">{t.noChanges}</p>{/if}
    {/await}
  </Card>
{/if}

<style>
  .diff {
    position: relative;
    margin-top: 0.75rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
  }
  pre {
    padding: 0.75rem 0.875rem;
    font-size: 0.78125rem;
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  pre span {
    display: block;
  }
  .added {
    color: var(--good);
  }
  .removed {
    color: var(--bad);
  }
  .copy {
    position: absolute;
    top: 0.4rem;
    right: 0.4rem;
  }
</style>
