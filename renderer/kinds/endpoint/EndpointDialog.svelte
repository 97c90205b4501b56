<script lang="ts">
  import { onDestroy, untrack } from 'svelte'
  import { allItems } from '../../../contract/api/all-pages.ts'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { Deployment, type Endpoint } from '../../../contract/kinds/endpoint.ts'
  import { modelTasks } from '../../../contract/serving/tasks.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/endpoints.ts'
  import { t as models } from '../../messages/models.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextFields from '../../ui/TextFields.svelte'
  import ClusterField from '../compute/ClusterField.svelte'
  import DialogCodeField from '../DialogCodeField.svelte'
  import EnvironmentField from '../environment/EnvironmentField.svelte'
  import TeamField from '../TeamField.svelte'
  import CallEndpointsField from './CallEndpointsField.svelte'
  import { bodyOf, formOf, scaleFields } from './form.ts'
  import {
    type HubImport,
    type HubProgress,
    hubSourceOf,
    parseHubMount,
    parseHubSource,
  } from '../../../contract/serving/hub.ts'
  import { proposedName } from '../../pages/experiments/proposals.ts'
  import MoreOptions from '../../ui/MoreOptions.svelte'
  import TextField from '../../ui/TextField.svelte'
  import GpuField from '../GpuField.svelte'
  import GpuModelField from '../GpuModelField.svelte'
  import ImageField from '../ImageField.svelte'
  import { importFromHub } from '../model/hub-import.ts'
  import ImportProgress from '../model/ImportProgress.svelte'
  import ModelFit from './ModelFit.svelte'
  import { inFormWords } from '../../ui/without-commands.ts'
  import { findInTrash } from '../../pages/trash/find.ts'
  import { t as trash } from '../../messages/trash.ts'
  import SecretsField from '../secret/SecretsField.svelte'

  /** `endpoint` is the one to edit. Otherwise a new one is created. `model` is filled in. */
  const { endpoint, model, close }: { endpoint?: Endpoint; model?: string; close: () => void } = $props()
  const { api, login, notices, router } = getConsole()
  const before = untrack((): Partial<Endpoint> => endpoint ?? { model })
  let form = $state(untrack(() => formOf({ ...before, ...(model && { model }) })))
  let team = $state('')
  let codeField = $state<DialogCodeField>()
  const runtimes = new Reading(() => api.call('servingRuntimes.list', {}))
  void runtimes.refresh()
  const names = $derived(new Set(['', ...(runtimes.value?.items ?? []).map((one) => one.name), form.runtime]))
  const registered = new Reading(() => allItems((query) => api.call('models.list', { query })))
  void registered.refresh()
  const suggestions = $derived(
    registered.value?.flatMap(({ id, aliases }) => [
      id,
      ...Object.keys(aliases).map((alias) => `${id}@${alias}`),
    ]) ?? [],
  )
  // A registered OWNER/NAME looks like an ID on the hub.
  const isRegistered = $derived(
    form.model === before.model || suggestions.includes(form.model.trim().replace(/@.*/, '')),
  )
  const hub = $derived(
    registered.value && !isRegistered ? parseHubMount(hubSourceOf(form.model) ?? '') : undefined,
  )
  const proposed = $derived(proposedName(hub?.name ?? form.model.replace(/^.*\/|@.*$/g, '')).toLowerCase())
  const name = $derived(form.name.trim() || proposed)
  /** An import must not become the newest version of another model that happens to have the same name. */
  const importName = $derived.by(() => {
    const { repository } = parseHubSource(hub?.source ?? '')
    const same = registered.value?.find((one) => one.name === hub?.name && login.owns(one))
    const source = same?.latest?.source
    return same && !(source?.kind === 'hub' && source.repository === repository)
      ? proposedName(`hf-${repository}`)
      : (hub?.name ?? '')
  })
  let progress = $state.raw<HubProgress>()
  const closed = new AbortController()
  onDestroy(() => closed.abort())

  const fields = $derived({
    token: !!hub && { label: models.token, hint: models.tokenHint, type: 'password' as const },
    cpu: { label: words.cpu, at: '/resources/cpu', example: t.automatic },
    memory: { label: words.memory, at: '/resources/memory', example: t.automatic },
    otherResources: { label: t.otherResources, at: undefined, example: 'gpu.share=8Gi' },
    runtime: { label: t.runtime, options: [...names].map((one) => [one, one || t.automatic] as const) },
    task: {
      label: t.task,
      options: ['', ...Object.keys(modelTasks)].map((one) => [one, one || t.automatic] as const),
    },
    args: { label: t.args, hint: t.argsHint },
    min_replicas: { ...scaleFields.min_replicas, isSet: form.min_replicas !== '1' },
    max_replicas: { ...scaleFields.max_replicas, isSet: form.max_replicas !== '1' },
    canary_percent: endpoint && { label: t.canary, hint: t.canaryHint, isSet: form.canary_percent !== '100' },
    packages: { label: t.packages, at: '/kernel', example: 'sentencepiece', rows: 2 },
  })
  const codeFields = $derived({
    base_model: !!form.model && { label: t.baseModel, hint: t.baseModelHint, suggestions },
    trust_remote_code: !!form.model && {
      label: t.remoteCode,
      hint: t.remoteCodeHint,
      options: [
        ['', t.notAllowed],
        ['yes', t.allowed],
      ] as const,
    },
    script: { label: t.script, hint: t.scriptHint, example: 'serve.py' },
    command: { label: t.command, hint: t.commandHint, rows: 2 },
  })

  function hubRequest(source: string): HubImport {
    const deployment = Deployment.strip().safeParse({ ...bodyOf(form, before), model: undefined }).data
    return { source, token: form.token.trim() || undefined, endpoint: deployment && { ...deployment, name } }
  }

  async function importModel({ source }: NonNullable<typeof hub>): Promise<string> {
    const options = { signal: closed.signal, onProgress: (now: HubProgress) => (progress = now) }
    const added = await importFromHub(api, importName, hubRequest(source), options).finally(
      () => (progress = undefined),
    )
    return `${added.model}@${added.version}`
  }

  async function save(): Promise<string | undefined> {
    // An OWNER/NAME in the trash must not fetch a stranger's model of the same name.
    const typed = form.model.trim().replace(/@.*/, '')
    if (hub && (await findInTrash(api, 'model', typed))) return trash.wasDeleted(typed)
    const imported = hub && { model: await importModel(hub) }
    const code = await codeField?.resolve()
    const { id } = await api.call('endpoints.put', {
      params: { endpoint: name },
      body: { ...bodyOf(form, before), ...imported, ...(code && { code }), ...(team && { team }) },
      headers: endpoint ? {} : createOnly,
    })
    notices.good(common.saved(id))
    if (!endpoint) router.go(href('endpoints', undefined, { endpoint: id }))
    return undefined
  }
</script>

<FormDialog
  title={endpoint ? common.editOne(endpoint.id) : t.create}
  {close}
  {save}
  verb={endpoint ? words.save : t.serve}
  lacking={!name}
  reword={inFormWords}
>
  <div class="form-grid">
    <TextField
      label={models.model}
      hint={t.modelHint}
      at="/model"
      wide
      {suggestions}
      bind:value={form.model}
    />
    <GpuField isRemote={!['', 'local'].includes(form.cluster)} bind:value={form.gpus} />
    {#if !endpoint}<TextField
        label={words.name}
        at="/path/endpoint"
        example={proposed}
        bind:value={form.name}
      />{/if}
  </div>
  {#if progress}<ImportProgress {progress} />{:else if hub}<ModelFit
      model={importName}
      request={hubRequest(hub.source)}
    />{/if}
  <MoreOptions>
    <GpuModelField bind:value={form.gpuModel} />
    <TextFields bind:form {fields} />
    <ClusterField bind:value={form.cluster} />
    {#if !endpoint}<TeamField bind:value={team} />{/if}
    <ImageField disabled={!!form.environment} bind:value={form.image} />
    <EnvironmentField bind:value={form.environment} />
    <TextFields bind:form fields={codeFields} />
    <DialogCodeField
      label={t.code}
      hint={before.code && t.codeHint}
      initial={before.code}
      bind:this={codeField}
    />
    <SecretsField bind:value={form.secrets} />
    <CallEndpointsField bind:value={form.calls} />
  </MoreOptions>
</FormDialog>
