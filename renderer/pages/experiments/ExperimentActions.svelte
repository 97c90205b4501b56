<script lang="ts">
  import CircleStop from '@lucide/svelte/icons/circle-stop'
  import ClockPlus from '@lucide/svelte/icons/clock-plus'
  import Pencil from '@lucide/svelte/icons/pencil'
  import Pin from '@lucide/svelte/icons/pin'
  import Play from '@lucide/svelte/icons/play'
  import RotateCw from '@lucide/svelte/icons/rotate-cw'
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
    canRunAgain,
    canStop,
    isJob,
    mayPassOnRetry,
    stopAll,
    stopEffect,
  } from './actions.ts'
  import EditRequest from './EditRequest.svelte'
  import ExtendTime from './ExtendTime.svelte'
  import RetryJob from './RetryJob.svelte'
  import Ellipsis from '@lucide/svelte/icons/ellipsis'
  import { t as ui } from '../../messages/ui.ts'
  import Menu from '../../ui/Menu.svelte'

  const { experiment }: { experiment: Experiment } = $props()
  const shell = getConsole()
  const { login } = shell
  const editor = $derived(experiment.spec.type === 'pipeline' ? 'newPipeline' : 'newExperiment')
  let asking = $state<'stop' | 'kill' | 'delete'>()

  onUrlAction({
    stop: () => (asking = canStop(login, experiment) ? 'stop' : undefined),
    delete: () => (asking = canDelete(login, experiment) ? 'delete' : undefined),
  })

  let editing = $state(false)
  let extending = $state(false)
  let retrying = $state(false)
  const mayRetry = $derived(isJob(experiment) && canRetryJob(login, experiment))
  const mayEdit = $derived(isJob(experiment) && canEditRequest(login, experiment))
  const retryLeads = $derived(mayRetry && mayPassOnRetry(experiment) && isFinal(experiment.state))

  function pin(pinned: boolean) {
    const request = { params: { experiment: experiment.id }, body: { pinned } }
    const edit = async () => shell.cluster.show(await shell.api.call('experiments.edit', request))
    void shell.notices.outcome(edit, pinned ? storage.pinned : storage.unpinned, storage.notPinned)
  }
</script>

{#if canStop(login, experiment)}
  <Button icon={CircleStop} onclick={() => (asking = 'stop')}>{t.stop}</Button>
{:else if !isFinal(experiment.state) && login.may('experiments.stop', asked(experiment))}
  <Button icon={CircleStop} onclick={() => (asking = 'kill')}>{t.forceStop}</Button>
{/if}
{#snippet retry(kind: 'primary' | 'plain')}
  <Button {kind} icon={Play} onclick={() => (retrying = true)}>{words.retry}</Button>
{/snippet}
{#snippet runAgain()}
  {#if canRunAgain(login, experiment)}
    <Button
      kind={isFinal(experiment.state) && !retryLeads && !experiment.progress ? 'primary' : 'plain'}
      icon={RotateCw}
      href={href(editor, undefined, { from: experiment.id })}
    >
      {t.runAgain}
    </Button>
  {/if}
{/snippet}
{#snippet remove()}
  {#if canDelete(login, experiment)}<Button kind="danger" icon={Trash2} onclick={() => (asking = 'delete')}>
      {words.delete}
    </Button>{/if}
{/snippet}
{#snippet extend()}
  {#if canExtend(login, experiment)}<Button icon={ClockPlus} onclick={() => (extending = true)}>
      {t.extend}
    </Button>{/if}
{/snippet}

{#if retryLeads}{@render retry('primary')}{/if}
{#if mayEdit}<Button icon={Pencil} onclick={() => (editing = true)}>{t.editRequest}</Button>
{:else}{@render runAgain()}{/if}
{#if isJob(experiment)}
  <Menu title={ui.more} icon={Ellipsis}>
    {#if mayEdit}{@render runAgain()}{/if}
    {#if mayRetry && !retryLeads}{@render retry('plain')}{/if}
    {@render extend()}
    {#if experiment.tasks.length && experiment.started_at}<TensorBoardButton
        experiments={[experiment.id]}
      />{/if}
    <ShareExperiment {experiment} />
    {#if canRunAgain(login, experiment)}<SaveAsTemplate {experiment} />{/if}
    {#if login.may('experiments.edit', asked(experiment))}
      <Button icon={Pin} onclick={() => pin(!experiment.pinned)}>
        {experiment.pinned ? storage.unpin : storage.pin}
      </Button>
    {/if}
    {@render remove()}
  </Menu>
{:else}{@render extend()}{@render remove()}{/if}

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
