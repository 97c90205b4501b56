<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { Endpoint, EndpointPatch } from '../../../contract/kinds/endpoint.ts'
  import { mayTakeImages } from '../../../contract/serving/chat.ts'
  import { taskOf } from '../../../contract/serving/requests.ts'
  import { askDesktop, inDesktop } from '../../api/desktop.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/endpoints.ts'
  import { t as common } from '../../messages/resources.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import { sentence } from '../../ui/sentence.ts'
  import TextFields from '../../ui/TextFields.svelte'
  import DetailPage from '../DetailPage.svelte'
  import Chat from './Chat.svelte'
  import ClientCode from './ClientCode.svelte'
  import { formOf, scaleFields, scaleOf } from './form.ts'
  import Overview from './Overview.svelte'
  import ReplicaLog from './ReplicaLog.svelte'
  import State from './State.svelte'
  import TaskForm from './TaskForm.svelte'
  import TryIt from './TryIt.svelte'

  const { endpoint, buttons, refresh }: { endpoint: Endpoint; buttons: Snippet; refresh: () => void } =
    $props()
  const { api, login, notices } = getConsole()
  const { id } = $derived(endpoint)
  const params = $derived({ endpoint: id })
  const gateway = new Reading(() => api.call('gateway.get', {}))
  void gateway.refresh()
  const local = new Reading(() => askDesktop('gateway.listen', {}))
  if (inDesktop()) void local.refresh()
  const url = $derived((gateway.value?.url ?? '') + endpoint.path)
  const mayEdit = $derived(login.may('endpoints.edit', { ...endpoint, belongsToTeam: true }))
  const task = $derived(taskOf(endpoint))
  const titles = $derived<Record<string, string>>({
    overview: t.overview,
    ...(task === 'chat' && { chat: t.chat }),
    try: t.tryIt,
    client: t.client,
    ...(mayEdit && { logs: t.logs }),
  })
  let scaled = $state<ReturnType<typeof formOf>>()

  const edit = (body: EndpointPatch) => api.call('endpoints.edit', { params, body })
  const act = (call: Promise<unknown>) =>
    notices.outcome(() => call, common.saved(id), common.notSaved(id)).then(refresh)
  const rollBack = (revision: number) => act(api.call('endpoints.rollback', { params, body: { revision } }))
  const scale = () => edit(scaleOf(scaled!)).then(() => void refresh())
  const stop = () => act(edit({ stopped: true }))
</script>

<DetailPage list="endpoints" title={id} {titles}>
  {#snippet beside()}<State state={endpoint.state} />{#if endpoint.model_task}<Badge title={t.task}>
        {endpoint.model_task}
      </Badge>{/if}{/snippet}
  {#snippet below()}
    <p class="plain-text"><code>{url}</code><CopyButton text={url} what={t.url} /></p>
    {#if local.value}
      {const text = $derived(local.value.url + endpoint.path)}
      <p class="plain-text">{t.localUrl} <code>{text}</code><CopyButton {text} what={t.localUrl} /></p>
    {/if}
    <p class="plain-text" role="status">
      {endpoint.reason ? sentence(endpoint.reason) : endpoint.description}
    </p>
  {/snippet}
  {#snippet actions()}
    {#if mayEdit}
      {#if endpoint.canary_percent < 100 && endpoint.revision !== endpoint.stable_revision}
        <Button kind="primary" onclick={() => void act(edit({ canary_percent: 100 }))}>{t.promote}</Button>
      {/if}
      <Button onclick={() => (scaled = formOf(endpoint))}>{t.scale}</Button>
      {#if endpoint.stopped}
        <Button kind="primary" onclick={() => void act(edit({ stopped: false }))}>{t.start}</Button>
      {:else}
        <Button onclick={() => void act(api.call('endpoints.restart', { params }))}>{t.restart}</Button>
        <ConfirmButton verb={t.stop} title="{t.stop} {id}" effect={t.stopEffect} act={stop} />
      {/if}
    {/if}
    {@render buttons()}
  {/snippet}
  {#snippet children(tab)}
    {#if tab === 'overview'}<Overview {endpoint} rollBack={mayEdit ? rollBack : undefined} />
    {:else if tab === 'chat'}<Chat {id} takesImages={mayTakeImages(endpoint)} />
    {:else if tab === 'try' && task && task !== 'chat'}{#key `${id} ${task}`}<TaskForm {id} {task} />{/key}
    {:else if tab === 'try'}<TryIt {endpoint} />
    {:else if tab === 'logs'}<ReplicaLog {endpoint} />
    {:else if local.value}<ClientCode {endpoint} gateway={local.value} />
    {:else if gateway.value}<ClientCode {endpoint} gateway={gateway.value} />{/if}
  {/snippet}
</DetailPage>
{#if scaled}
  <FormDialog title="{t.scale} {id}" save={scale} close={() => (scaled = undefined)}>
    <TextFields bind:form={scaled} fields={scaleFields} />
  </FormDialog>
{/if}
