<script lang="ts">
  import { untrack } from 'svelte'
  import type { Notebook } from '../../../contract/kinds/notebook.ts'
  import { sessionSizes } from '../../../contract/notebooks/session.ts'
  import { formatParameters, parseParameters } from '../../../contract/workload/notebook-job.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/notebooks.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import DialogCodeField from '../DialogCodeField.svelte'
  import EnvironmentField from '../environment/EnvironmentField.svelte'
  import { fromKernel, kernelOf } from '../environment/kernel-form.ts'
  import KernelFields from '../environment/KernelFields.svelte'
  import { emptyForm } from '../../pages/experiments/form.ts'
  import MoreOptions from '../../ui/MoreOptions.svelte'
  import DataFields from '../DataFields.svelte'
  import { attachedData } from './session-form.ts'

  const { notebook, close }: { notebook: Notebook; close: () => void } = $props()
  const { api, router } = getConsole()
  let form = $state({
    parameters: untrack(() => formatParameters(notebook.parameters)),
    resources: '',
    environment: '',
    image: '',
  })
  let kernel = $state(fromKernel())
  let data = $state(emptyForm())
  let codeField = $state<DialogCodeField>()
  const fields = $derived({
    image: !form.environment && {
      label: t.image,
      at: '/environment',
      optional: true,
      example: 'python:3.12',
    },
    parameters: { label: t.parameters, hint: t.parametersHint, optional: true, rows: 4 },
    resources: { label: t.resources, optional: true, example: 'gpu=1' },
  })

  async function save(): Promise<undefined> {
    const image = form.image.trim()
    const { id } = await api.call('experiments.create', {
      body: {
        name: notebook.name,
        type: 'notebook',
        notebook: `${notebook.id}@${notebook.version}`,
        parameters: parseParameters(form.parameters.split('\n')),
        resources: form.resources.trim() || sessionSizes.S,
        code: await codeField?.resolve(),
        ...attachedData(data),
        ...kernelOf(kernel),
        environment: form.environment || (image ? { image } : undefined),
      },
    })
    router.go(href('experiment', { id }))
  }
</script>

<FormDialog title={t.run} verb={t.run} {close} {save}>
  <EnvironmentField bind:value={form.environment} />
  <TextFields bind:form {fields} />
  <DialogCodeField label={t.code} bind:this={codeField} />
  <KernelFields bind:form={kernel} />
  <MoreOptions><DataFields bind:form={data} /></MoreOptions>
</FormDialog>
