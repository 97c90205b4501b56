<script lang="ts">
  import { untrack } from 'svelte'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { isFinal } from '../../../contract/workload/states.ts'
  import { retrySummary } from '../../../contract/workload/tasks.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import { t as flows } from '../../messages/flows.ts'
  import { words } from '../../messages/words.ts'
  import { bytes, localTime } from '../../ui/format.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { jobChangesOf, jobFormOf } from './job-changes.ts'
  import JobChangesFields from './JobChangesFields.svelte'

  const { experiment, close }: { experiment: Experiment; close: () => void } = $props()
  const { api, cluster, notices } = getConsole()
  const job = untrack(() => experiment)
  const from = retrySummary(job.tasks)
  let form = $state(jobFormOf(job))
  let mayForce = $state(false)
  let force = $state(false)

  async function retry(): Promise<string | undefined> {
    const body = { ...jobChangesOf(job, form), force }
    try {
      cluster.show(await api.call('experiments.retry', { params: { experiment: job.id }, body }))
    } catch (error) {
      const doubt = problemFrom(error).errors?.find(({ pointer }) => pointer === '/force')
      if (!doubt) throw error
      mayForce = true
      return t.retryDoubt(doubt.message)
    }
    notices.good(flows.retried(job.name))
    return undefined
  }
</script>

<FormDialog title={t.retryOne(job.name)} save={retry} {close} verb={words.retry}>
  <p>
    {from.files ? t.retryFrom(from.files, bytes(from.bytes)) : t.retryWithoutFiles}
    {#if from.savedAt}{t.retrySavedAt(localTime(from.savedAt, Date.now()))}{/if}
    {#if from.tasks < job.tasks.length}{t.retryTasks(from.tasks, job.tasks.length)}{/if}
  </p>
  {#if isFinal(job.state)}<JobChangesFields experiment={job} bind:form />{/if}
  {#if mayForce}<label><input type="checkbox" bind:checked={force} /> {t.retryAnyway}</label>{/if}
</FormDialog>
