<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/projects.ts'
  import { words } from '../../messages/words.ts'
  import ExperimentTable from '../../pages/experiments/ExperimentTable.svelte'
  import Button from '../../ui/Button.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import Loading from '../../ui/Loading.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'

  const { project, close }: { project: string; close: () => void } = $props()
  const { api } = getConsole()
  const jobs = new Reading(() => api.call('experiments.list', { query: { project, page_size: 200 } }))
  $effect(() => poll(jobs, 5000))
</script>

<Dialog open wide title="{t.jobs}: {project}" {close}>
  {#if !jobs.value}<Loading problem={jobs.problem} />
  {:else if jobs.value.items.length}<ExperimentTable label={t.jobs} rows={jobs.value.items} />
  {:else}<p>{t.noJobs}</p>{/if}
  {#if jobs.value?.next_page_token}<p>{t.newestJobs(project)}</p>{/if}
  {#snippet actions()}<Button onclick={close}>{words.close}</Button>{/snippet}
</Dialog>
