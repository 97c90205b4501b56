<script lang="ts">
  import { parseDuration } from '../../../contract/grammar/duration.ts'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import { timeSpan } from '../../ui/format.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'

  const { experiment, close }: { experiment: Experiment; close: () => void } = $props()
  const { api, cluster, notices } = getConsole()
  let more = $state('2h')
  const by = $derived(parseDuration(more))
  const wrong = $derived(typeof by === 'number' ? undefined : t.notDuration)
  const limit = $derived(experiment.limit_seconds ?? 0)

  async function extend(): Promise<string | undefined> {
    if (typeof by !== 'number') return t.notDuration
    const extended = await api.call('experiments.extend', {
      params: { experiment: experiment.id },
      body: { by },
    })
    cluster.show(extended)
    notices.good((extended.queue_position ? t.positionReset : t.extended)(experiment.name))
    return undefined
  }
</script>

<FormDialog
  title={t.extendOne(experiment.name)}
  save={extend}
  {close}
  verb={t.extend}
  lacking={wrong !== undefined}
>
  <p>{t.currentLimit(timeSpan(limit))}</p>
  {#if experiment.task_counts.Queued}<p>{t.positionRule}</p>{/if}
  <TextField
    label={t.additionalTime}
    at="/by"
    error={wrong}
    hint={typeof by === 'number' ? t.newLimit(timeSpan(limit + by)) : ''}
    bind:value={more}
  />
</FormDialog>
