<script lang="ts">
  import Trash2 from '@lucide/svelte/icons/trash-2'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/output-deletion.ts'
  import Button from '../../ui/Button.svelte'
  import DeleteDialog from '../../ui/DeleteDialog.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { asked } from './actions.ts'
  import { literalPattern } from './artifacts.ts'

  /** A button that deletes outputs by pattern, in all tasks, steps or trials of an experiment. */
  const { experiment }: { experiment: Experiment } = $props()
  const { login, router } = getConsole()
  let isEditing = $state(false)
  let isPlanning = $state(false)
  let text = $state('')
  let keepBest = $state('1')
  const hasBest = $derived(Boolean(experiment.spec.sweep?.objective))
  const paths = $derived(text.split('\n').flatMap((line) => line.trim() || []))
  const kept = $derived(hasBest && Number(keepBest) > 0 ? { keep_best: Number(keepBest) } : {})

  /** The storage page leads into a large directory, which has no row there to delete it. */
  function edit() {
    const path = router.query('path')
    if (path && !experiment.progress && experiment.tasks.length === 1) text = literalPattern(path)
    isEditing = true
  }

  function showPlan() {
    isPlanning = true
    return Promise.resolve(undefined)
  }
</script>

{#if login.may('experiments.delete', asked(experiment))}
  <Button small icon={Trash2} onclick={edit}>{t.deleteFiles}</Button>
{/if}
{#if isEditing}
  <FormDialog
    title={t.deleteFiles}
    verb={t.showPlan}
    lacking={!paths.length || !/^\d+$/.test(keepBest)}
    save={showPlan}
    close={() => (isEditing = false)}
  >
    <TextField
      label={t.patterns}
      hint={t.patternsHint}
      example="checkpoint-*/optimizer.pt"
      rows={3}
      bind:value={text}
    />
    {#if hasBest}
      <TextField label={t.keepBest} hint={t.keepBestHint} inputmode="numeric" bind:value={keepBest} />
    {/if}
  </FormDialog>
{:else if isPlanning}
  <DeleteDialog
    targets={[{ kind: 'outputs', ref: experiment.id, paths, ...kept }]}
    name={t.filesOf(experiment.name)}
    close={() => (isPlanning = false)}
  />
{/if}
