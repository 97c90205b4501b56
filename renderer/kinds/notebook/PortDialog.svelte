<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/notebooks.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { openSession } from './open.ts'

  const { session, close }: { session: string; close: () => void } = $props()
  const shell = getConsole()
  let form = $state({ port: '7860' })
  const port = $derived(Number(form.port))
  const isValid = $derived(Number.isInteger(port) && port > 0 && port < 65_536)
  const save = async () => void (await openSession(shell, session, { port }))
</script>

<FormDialog title={t.openPort} verb={t.open} {close} {save} lacking={!isValid}>
  <TextFields bind:form fields={{ port: { label: t.port, hint: t.portHint } }} />
</FormDialog>
