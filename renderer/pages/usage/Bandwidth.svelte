<script lang="ts">
  import { bytesText } from '../../../contract/workload/spec-to-input.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/storage.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import { bytes } from '../../ui/format.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextField from '../../ui/TextField.svelte'

  const { api, login } = getConsole()
  const reading = new Reading(() => api.call('bandwidth.get', { query: {} }))
  void reading.refresh()
  const limit = $derived(reading.value?.background)
  let isEditing = $state(false)
  let rate = $state('')

  function edit() {
    rate = limit ? bytesText(limit) : ''
    isEditing = true
  }

  async function save() {
    await api.call('bandwidth.set', { body: { background: rate || null } })
    await reading.refresh()
    return undefined
  }
</script>

{#snippet aside()}
  {#if login.may('bandwidth.set')}<Button small onclick={edit}>{t.setLimit}</Button>{/if}
{/snippet}

{#if reading.problem}<ProblemView problem={reading.problem} />
{:else if reading.value}
  <Card title={t.bandwidth} {aside}>{limit ? t.bandwidthLimit(bytes(limit)) : t.noBandwidthLimit}</Card>
{/if}
{#if isEditing}
  <FormDialog title={t.bandwidth} verb={words.save} {save} close={() => (isEditing = false)}>
    <TextField label={t.rate} hint={t.rateHint} at="/background" optional bind:value={rate} />
  </FormDialog>
{/if}
