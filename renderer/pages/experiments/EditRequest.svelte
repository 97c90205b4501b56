<script lang="ts">
  import { untrack } from 'svelte'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { jobChangesOf, jobFormOf } from './job-changes.ts'
  import JobChangesFields from './JobChangesFields.svelte'

  const { experiment, close }: { experiment: Experiment; close: () => void } = $props()
  const { api, cluster, notices } = getConsole()
  // Compare with the initial values, so that saving does not undo another edit.
  const before = untrack(() => experiment)
  let form = $state(jobFormOf(before))

  async function save(): Promise<undefined> {
    const body = jobChangesOf(before, form)
    if (!Object.keys(body).length) return
    const edited = await api.call('experiments.edit', { params: { experiment: before.id }, body })
    cluster.show(edited)
    const notice = { kept: t.positionKept, reset: t.positionReset, none: t.requestEdited }
    notices.good(notice[edited.queue_position ?? 'none'](before.name))
  }
</script>

<FormDialog title={t.about(before.name)} {save} {close}>
  <p>{t.positionRule}</p>
  <JobChangesFields experiment={before} bind:form />
</FormDialog>
