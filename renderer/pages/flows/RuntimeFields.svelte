<script lang="ts">
  import EnvironmentField from '../../kinds/environment/EnvironmentField.svelte'
  import { t } from '../../messages/flows.ts'
  import TextFields from '../../ui/TextFields.svelte'
  import type { RuntimeForm } from './form.ts'

  let { form = $bindable() }: { form: RuntimeForm } = $props()
  const fields = $derived({
    image: !form.environment && {
      label: t.image,
      at: '/environment',
      optional: true,
      example: 'python:3.12',
    },
    resources: { label: t.resources, optional: true, example: 'cpu=2,memory=4Gi,gpu=1' },
  })
</script>

<EnvironmentField bind:value={form.environment} />
<TextFields bind:form {fields} />
