<script lang="ts">
  import { onMount } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/queue.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import { parseLimit } from './queue.ts'
  import { modelPrices, priceLines } from './usage.ts'

  const { close }: { close: () => void } = $props()
  const { api, notices } = getConsole()
  const reading = new Reading(() => api.call('prices.get', {}))
  let currency = $state('')
  let gpu = $state('')
  let models = $state('')
  let cpu = $state('')
  let memory = $state('')
  const byModel = $derived(modelPrices(models))
  const numbers = $derived([gpu, cpu, memory].map(parseLimit))
  const lacking = $derived(
    !reading.value || !currency.trim() || 'wrong' in byModel || numbers.some((one) => Number.isNaN(one)),
  )
  const wrong = (typed: string) => (Number.isNaN(parseLimit(typed)) ? t.expectedPrice : undefined)

  onMount(async () => {
    await reading.refresh()
    if (!reading.value) return
    currency = reading.value.currency
    gpu = String(reading.value.gpu)
    models = priceLines(reading.value.gpu_models)
    cpu = String(reading.value.cpu)
    memory = String(reading.value.memory_gib)
  })

  async function save(): Promise<string | undefined> {
    if ('wrong' in byModel) return t.invalidPrice(byModel.wrong)
    const [ofGpu, ofCore, ofMemory] = numbers
    await api.call('prices.put', {
      body: {
        currency: currency.trim(),
        gpu: ofGpu ?? 0,
        gpu_models: byModel.prices,
        cpu: ofCore ?? 0,
        memory_gib: ofMemory ?? 0,
      },
    })
    notices.good(t.pricesSaved)
    return undefined
  }
</script>

<FormDialog title={t.hourlyPrices} {close} {save} {lacking}>
  {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
  <p>{t.pricesHint}</p>
  <Field label={t.currency} at="/currency">
    {#snippet children(control)}<input {...control} bind:value={currency} placeholder="EUR" />{/snippet}
  </Field>
  <Field label={t.perGpu} at="/gpu" error={wrong(gpu)} hint={t.perGpuHint}>
    {#snippet children(control)}<input {...control} inputmode="decimal" bind:value={gpu} />{/snippet}
  </Field>
  <Field
    label={t.gpuModels}
    at="/gpu_models"
    optional
    hint={t.gpuModelsHint}
    error={'wrong' in byModel ? t.invalidPrice(byModel.wrong) : undefined}
  >
    {#snippet children(control)}
      <textarea {...control} rows="3" bind:value={models} spellcheck="false" placeholder="A100=1.50"
      ></textarea>
    {/snippet}
  </Field>
  <Field label={t.perCpu} at="/cpu" error={wrong(cpu)}>
    {#snippet children(control)}<input {...control} inputmode="decimal" bind:value={cpu} />{/snippet}
  </Field>
  <Field label={t.perGib} at="/memory_gib" error={wrong(memory)}>
    {#snippet children(control)}<input {...control} inputmode="decimal" bind:value={memory} />{/snippet}
  </Field>
</FormDialog>
