<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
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

  /** `endpoint` is the one to edit. Otherwise a new one is created, by default for `model`. */
  const { endpoint, model, close }: { endpoint?: Endpoint; model?: string; close: () => void } = $props()
  const { api, notices, router } = getConsole()
  const before = untrack((): Partial<Endpoint> => endpoint ?? { model })
  let form = $state(formOf(before))
  let team = $state('')
  let codeField = $state<DialogCodeField>()
  const runtimes = new Reading(() => api.call('servingRuntimes.list', {}))
  void runtimes.refresh()
  const names = $derived(new Set(['', ...(runtimes.value?.items ?? []).map((one) => one.name), form.runtime]))
  const fields = $derived({
    name: !endpoint && { label: words.name, at: '/path/endpoint' },
    model: { label: models.model, hint: t.modelHint, optional: true },
    runtime: { label: t.runtime, options: [...names].map((one) => [one, one || t.automatic] as const) },
    task: {
      label: t.task,
      options: ['', ...Object.keys(modelTasks)].map((one) => [one, one || t.automatic] as const),
    },
    resources: {
      label: t.resources,
      hint: t.resourcesHint,
      optional: true,
      example: 'cpu=2,memory=8Gi,gpu=1',
    },
    args: { label: t.args, hint: t.argsHint, optional: true, example: '--ctx-size 8192' },
    ...scaleFields,
    canary_percent: endpoint && { label: t.canary, hint: t.canaryHint },
  })
  const codeFields = $derived({
    base_model: !!form.model && { label: t.baseModel, hint: t.baseModelHint, optional: true },
    trust_remote_code: !!form.model && {
      label: t.remoteCode,
      hint: t.remoteCodeHint,
      options: [
        ['', t.notAllowed],
        ['yes', t.allowed],
      ] as const,
    },
    image: !form.environment && {
      label: models.image,
      at: '/environment',
      hint: t.imageHint,
      optional: true,
    },
    script: { label: t.script, hint: t.scriptHint, optional: true, example: 'serve.py' },
    command: { label: t.command, hint: t.commandHint, optional: true, rows: 2 },
  })

  async function save(): Promise<undefined> {
    const code = await codeField?.resolve()
    const { id } = await api.call('endpoints.put', {
      params: { endpoint: form.name.trim() },
      body: { ...bodyOf(form, before), ...(code && { code }), ...(team && { team }) },
      headers: endpoint ? {} : createOnly,
    })
    notices.good(common.saved(id))
    if (!endpoint) router.go(href('endpoints', undefined, { endpoint: id }))
  }
</script>

<FormDialog
  title={endpoint ? common.editOne(endpoint.id) : t.create}
  {close}
  {save}
  lacking={!form.name.trim()}
>
  <TextFields bind:form {fields} />
  <ClusterField bind:value={form.cluster} />
  {#if !endpoint}<TeamField bind:value={team} />{/if}
  <EnvironmentField bind:value={form.environment} />
  <TextFields bind:form fields={codeFields} />
  <DialogCodeField
    label={t.code}
    hint={before.code && t.codeHint}
    initial={before.code}
    bind:this={codeField}
  />
  <CallEndpointsField bind:value={form.calls} />
</FormDialog>
