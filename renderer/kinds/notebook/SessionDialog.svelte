<script lang="ts">
  import { untrack } from 'svelte'
  import { type Editor, editors } from '../../../contract/notebooks/editors.ts'
  import { sessionSizes } from '../../../contract/notebooks/session.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/notebooks.ts'
  import { words } from '../../messages/words.ts'
  import { listFrom } from '../../pages/security/policy.ts'
  import { bytes } from '../../ui/format.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import ClusterField from '../compute/ClusterField.svelte'
  import DataFields from '../DataFields.svelte'
  import DialogCodeField from '../DialogCodeField.svelte'
  import CallEndpointsField from '../endpoint/CallEndpointsField.svelte'
  import EnvironmentField from '../environment/EnvironmentField.svelte'
  import { fromKernel, kernelOf } from '../environment/kernel-form.ts'
  import KernelFields from '../environment/KernelFields.svelte'
  import { sessionRecords } from './session-records.ts'
  import TeamField from '../TeamField.svelte'

  const { name, close }: { name: string; close: () => void } = $props()
  const { api, router } = getConsole()
  let form = $state({
    name: untrack(() => name),
    editor: 'jupyterlab',
    size: 'default',
    cpu: '2',
    memory: '8Gi',
    gpu: '',
    reuse: 'yes',
    volumes: '',
    team: '',
    cluster: '',
    environment: '',
    image: '',
    mounts: '',
    models: '',
    inputs: '',
    shared: '',
    calls: '',
  })
  let kernel = $state(fromKernel())
  let data = $state({ datasets: '', storages: '' })
  let codeField = $state<DialogCodeField>()
  const sizes = Object.entries(sessionSizes).map(
    ([size, { cpu, memory }]) => [size, `${size}: ${t.sizeOf(cpu, bytes(memory), 0)}`] as const,
  )
  const fields = $derived({
    name: { label: words.name },
    editor: {
      label: t.editor,
      options: Object.entries(editors).map(([id, { title }]) => [id, title] as const),
    },
    size: {
      label: words.size,
      options: [['default', t.defaultSize] as const, ...sizes, ['', t.custom] as const],
    },
    cpu: !form.size && { label: words.cpu, at: '/resources/cpu' },
    memory: !form.size && { label: words.memory, at: '/resources/memory' },
    gpu: { label: t.gpus, at: '/resources/gpu', optional: true },
    reuse: {
      label: t.unsetFields,
      options: [
        ['yes', t.reuse],
        ['', t.noReuse],
      ] as const,
    },
    shared: {
      label: t.access,
      options: [
        ['', t.private],
        ['yes', t.shared],
      ] as const,
    },
  })
  const more = $derived({
    image: !form.environment && {
      label: t.image,
      at: '/environment',
      optional: true,
      example: 'python:3.12',
    },
    mounts: { label: t.mounts, optional: true, example: '/data' },
    volumes: { label: t.volumes, optional: true, example: 'ana/lab:/lab' },
    models: { label: t.models, optional: true, example: 'resnet@champion' },
    inputs: { label: t.inputs, optional: true, example: 'train/checkpoints:/model' },
  })

  async function save(): Promise<undefined> {
    const { size, cpu, memory, gpu } = form
    const storages = listFrom(data.storages)
    const image = form.image.trim()
    const code = await codeField?.resolve(storages, (folder) => sessionRecords(folder, !!form.shared))
    const body = {
      name: form.name.trim(),
      editor: form.editor as Editor,
      size: size in sessionSizes ? (size as keyof typeof sessionSizes) : undefined,
      resources: { ...(size ? {} : { cpu, memory }), ...(gpu.trim() && { gpu }) },
      ...(!form.reuse && { reuse: false }),
      environment: form.environment || (image ? { image } : undefined),
      cluster: form.cluster || undefined,
      team: form.team || undefined,
      mounts: listFrom(form.mounts),
      volumes: listFrom(form.volumes),
      ...kernelOf(kernel),
      models: listFrom(form.models),
      inputs: listFrom(form.inputs),
      shared: !!form.shared,
      call_endpoints: !!form.calls,
      datasets: data.datasets.match(/\S(.*\S)?/g) ?? [],
      storages,
      code,
    }
    await api.call('sessions.create', { body })
    router.go(href('notebooks'))
  }
</script>

<FormDialog title={t.start} verb={t.start} {close} {save} lacking={!form.name.trim()}>
  <TextFields bind:form {fields} />
  <ClusterField bind:value={form.cluster} />
  <TeamField bind:value={form.team} />
  <EnvironmentField bind:value={form.environment} />
  <TextFields bind:form fields={more} />
  <CallEndpointsField bind:value={form.calls} />
  <DataFields bind:form={data} />
  <DialogCodeField label={t.code} bind:this={codeField} />
  <KernelFields bind:form={kernel} />
</FormDialog>
