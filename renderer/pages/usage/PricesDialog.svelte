<script lang="ts">
  import { onMount } from 'svelte'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/queue.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextField from '../../ui/TextField.svelte'
  import { parseLimit } from '../queue/queue.ts'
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
  <TextField label={t.currency} at="/currency" bind:value={currency} example="EUR" />
  <TextField
    label={t.perGpu}
    at="/gpu"
    error={wrong(gpu)}
    hint={t.perGpuHint}
    inputmode="decimal"
    bind:value={gpu}
  />
  <TextField
    label={t.gpuModels}
    at="/gpu_models"
    optional
    hint={t.gpuModelsHint}
    error={'wrong' in byModel ? t.invalidPrice(byModel.wrong) : undefined}
    rows={3}
    bind:value={models}
    example="A100=1.50"
  />
  <TextField label={t.perCpu} at="/cpu" error={wrong(cpu)} inputmode="decimal" bind:value={cpu} />
  <TextField
    label={t.perGib}
    at="/memory_gib"
    error={wrong(memory)}
    inputmode="decimal"
    bind:value={memory}
  />
</FormDialog>
