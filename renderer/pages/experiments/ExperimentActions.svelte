<script lang="ts">
  import CircleStop from '@lucide/svelte/icons/circle-stop'
  import ClockPlus from '@lucide/svelte/icons/clock-plus'
  import CopyPlus from '@lucide/svelte/icons/copy-plus'
  import Pencil from '@lucide/svelte/icons/pencil'
  import Pin from '@lucide/svelte/icons/pin'
  import Play from '@lucide/svelte/icons/play'
  import RotateCw from '@lucide/svelte/icons/rotate-cw'
  import StepForward from '@lucide/svelte/icons/step-forward'
  import Trash2 from '@lucide/svelte/icons/trash-2'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { isFinal } from '../../../contract/workload/states.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import SaveAsTemplate from '../../kinds/template/SaveAsTemplate.svelte'
  import { t } from '../../messages/experiments.ts'
  import { t as storage } from '../../messages/storage.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Confirm from '../../ui/Confirm.svelte'
  import DeleteDialog from '../../ui/DeleteDialog.svelte'
  import TensorBoardButton from '../runs/TensorBoardButton.svelte'
  import ShareExperiment from '../sharing/ShareExperiment.svelte'
  import {
    asked,
    canDelete,
    canEditRequest,
    canExtend,
    canRetryJob,
    canStop,
    stopAll,
    stopEffect,
  } from './actions.ts'
  import EditRequest from './EditRequest.svelte'
  import ExtendTime from './ExtendTime.svelte'
  import RetryJob from './RetryJob.svelte'
  import { rerun } from './run-again.ts'

  const { experiment }: { experiment: Experiment } = $props()
  const shell = getConsole()
  const isJob = $derived(!/^(ses|bld)-/.test(experiment.id))
  const hasDocument = $derived(isJob && (experiment.tasks.length > 0 || !!experiment.progress))
  const editor = $derived(experiment.spec.type === 'pipeline' ? 'newPipeline' : 'newExperiment')
  let asking = $state<'stop' | 'kill' | 'delete'>()

  onUrlAction({
    stop: () => (asking = canStop(shell.login, experiment) ? 'stop' : undefined),
    delete: () => (asking = canDelete(shell.login, experiment) ? 'delete' : undefined),
  })

  let editing = $state(false)
  let extending = $state(false)
  let retrying = $state(false)
  let again = $state(false)
  async function repeat() {
    again = true
    await rerun(shell, experiment)
    again = false
  }

  function pin(pinned: boolean) {
    const request = { params: { experiment: experiment.id }, body: { pinned } }
    const edit = async () => shell.cluster.show(await shell.api.call('experiments.edit', request))
    void shell.notices.outcome(edit, pinned ? storage.pinned : storage.unpinned, storage.notPinned)
  }
</script>

{#if canStop(shell.login, experiment)}
  <Button icon={CircleStop} onclick={() => (asking = 'stop')}>{t.stop}</Button>
{:else if !isFinal(experiment.state) && shell.login.may('experiments.stop', asked(experiment))}
  <Button icon={CircleStop} onclick={() => (asking = 'kill')}>{t.forceStop}</Button>
{/if}
{#if isJob && canEditRequest(shell.login, experiment)}
  <Button icon={Pencil} onclick={() => (editing = true)}>{t.editRequest}</Button>
{/if}
{#if canExtend(shell.login, experiment)}
  <Button icon={ClockPlus} onclick={() => (extending = true)}>{t.extend}</Button>
{/if}
{#if isJob && canRetryJob(shell.login, experiment)}
  <Button kind="primary" icon={Play} onclick={() => (retrying = true)}>{words.retry}</Button>
{/if}
{#if hasDocument && isFinal(experiment.state) && !experiment.spec.interactive && shell.login.may('experiments.create')}
  <Button icon={RotateCw} busy={again} onclick={() => void repeat()}>{t.rerun}</Button>
{/if}
{#if hasDocument && shell.login.may('experiments.create')}
  <Button icon={CopyPlus} href={href(editor, undefined, { from: experiment.id })}>{t.clone}</Button>
  {#if experiment.tasks.length && !experiment.spec.cluster}
    <Button icon={StepForward} href={href('newExperiment', undefined, { resume: experiment.id })}
      >{t.resumeAsNew}</Button
    >
  {/if}
  <SaveAsTemplate {experiment} />
{/if}
{#if isJob && experiment.tasks.length && experiment.started_at}<TensorBoardButton
    experiments={[experiment.id]}
  />{/if}
{#if isJob && shell.login.may('experiments.edit', asked(experiment))}
  <Button icon={Pin} onclick={() => pin(!experiment.pinned)}>
    {experiment.pinned ? storage.unpin : storage.pin}
  </Button>
{/if}
{#if isJob}<ShareExperiment {experiment} />{/if}
{#if canDelete(shell.login, experiment)}
  <Button kind="danger" icon={Trash2} onclick={() => (asking = 'delete')}>{words.delete}</Button>
{/if}

{#if editing}<EditRequest {experiment} close={() => (editing = false)} />{/if}
{#if extending}<ExtendTime {experiment} close={() => (extending = false)} />{/if}
{#if retrying}<RetryJob {experiment} close={() => (retrying = false)} />{/if}
<Confirm
  open={asking === 'stop' || asking === 'kill'}
  title={t.stopOne(experiment.name)}
  verb={asking === 'kill' ? t.forceStop : t.stop}
  close={() => (asking = undefined)}
  confirm={async () => void (await stopAll(shell, [experiment], asking === 'kill'))}
>
  {asking === 'kill' ? t.forceStopEffect : stopEffect(experiment)}
</Confirm>
{#if asking === 'delete'}
  <DeleteDialog
    targets={[{ kind: 'experiment', ref: experiment.id }]}
    name={experiment.name}
    deleted={() => shell.router.go(href('experiments'))}
    close={() => (asking = undefined)}
  />
{/if}
