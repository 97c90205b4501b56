<script lang="ts">
  import { getConsole } from '../app/context.ts'
  import { t } from '../messages/new-experiment.ts'
  import Choice from '../ui/Choice.svelte'
  import Field from '../ui/Field.svelte'
  import TextField from '../ui/TextField.svelte'

  /** Chooses a number of GPUs, where '' is none. `isRemote` says that a compute cluster, of unknown size, is chosen. */
  interface Props {
    value: string
    error?: string | undefined
    isRemote?: boolean
  }
  let { value = $bindable(), error, isRemote = false }: Props = $props()
  const { cluster } = getConsole()
  const largest = $derived(Math.max(0, ...cluster.nodes.map(({ allocatable }) => allocatable?.gpu ?? 0)))
  const options = $derived(
    Array.from({ length: largest + 1 }, (_, count) => ({
      key: String(count),
      title: count ? String(count) : t.noGpu,
    })),
  )
  const isListed = $derived(
    largest > 0 && largest <= 8 && !isRemote && options.some(({ key }) => key === (value || '0')),
  )
</script>

{#if isListed}
  <Field label={t.gpus} at="/resources/gpu" {error} isSet={!!value}>
    <div>
      <Choice label={t.gpus} {options} current={value || '0'} select={(count) => (value = count)} />
    </div>
  </Field>
{:else}<TextField
    label={t.gpus}
    at="/resources/gpu"
    {error}
    example="0"
    inputmode="numeric"
    bind:value
  />{/if}
