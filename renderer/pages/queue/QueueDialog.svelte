<script lang="ts">
  import { untrack } from 'svelte'
  import { formatConstraint } from '../../../contract/grammar/constraint.ts'
  import { formatDuration } from '../../../contract/grammar/duration.ts'
  import type { Queue } from '../../../contract/workload/scheduling.ts'
  import { bytesText } from '../../../contract/workload/spec-to-input.ts'
  import { getConsole } from '../../app/context.ts'
  import ClusterField from '../../kinds/compute/ClusterField.svelte'
  import { classes, t } from '../../messages/queue.ts'
  import { words } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'

  interface Props {
    /** The queue to edit, or undefined to create one. */
    queue: Queue | undefined
    close: () => void
  }
  const { queue, close }: Props = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => queue)
  const time = (seconds: number | null | undefined) => (seconds ? formatDuration(seconds) : '')
  const names = Object.keys(classes) as (keyof typeof classes)[]
  let name = $state(before?.name ?? '')
  let priority = $state(before?.priority ?? 'normal')
  let most = $state(before?.max_priority ?? 'high')
  let usual = $state(time(before?.default_runtime_seconds))
  let longest = $state(time(before?.max_runtime_seconds))
  let cpu = $state(String(before?.default_cpu_per_gpu ?? ''))
  let memory = $state(before?.default_memory_per_gpu ? bytesText(before.default_memory_per_gpu) : '')
  let cluster = $state(before?.cluster ?? '')
  let nodes = $state(before?.constraints.map(formatConstraint).join('\n') ?? '')

  async function save(): Promise<string | undefined> {
    await api.call('queues.put', {
      params: { queue: name },
      headers: before ? {} : createOnly,
      body: {
        cluster: cluster || null,
        priority,
        max_priority: most,
        default_runtime: usual.trim() || null,
        max_runtime: longest.trim() || null,
        default_cpu_per_gpu: cpu.trim() || null,
        default_memory_per_gpu: memory.trim() || null,
        constraints: nodes.split('\n').filter((line) => line.trim()),
      },
    })
    notices.good(t.queueSaved(name))
    return undefined
  }
</script>

{#snippet chosen(label: string, hint: string, get: () => typeof priority, set: (to: typeof priority) => void)}
  <Field {label} {hint}>
    {#snippet children(control)}
      <select {...control} bind:value={get, set}>
        {#each names as one (one)}<option value={one}>{classes[one]}</option>{/each}
      </select>
    {/snippet}
  </Field>
{/snippet}

<FormDialog title={queue ? t.queueNamed(queue.name) : t.newQueue} {close} {save} lacking={!name}>
  {#if !queue}
    <TextField label={words.name} at="/path/queue" bind:value={name} example="night" />
  {/if}
  {@render chosen(
    t.defaultPriority,
    t.defaultPriorityHint,
    () => priority,
    (to) => (priority = to),
  )}
  {@render chosen(
    t.maxPriority,
    t.maxPriorityHint,
    () => most,
    (to) => (most = to),
  )}
  <TextField
    label={t.defaultTimeLimit}
    at="/default_runtime"
    hint={t.defaultTimeLimitHint}
    bind:value={usual}
    example="2h"
  />
  <TextField
    label={t.maxTimeLimit}
    at="/max_runtime"
    hint={t.noLimitHint}
    bind:value={longest}
    example="12h"
  />
  <TextField
    label={t.cpuPerGpu}
    at="/default_cpu_per_gpu"
    hint={t.gpuShareHint}
    bind:value={cpu}
    example="8"
  />
  <TextField
    label={t.memoryPerGpu}
    at="/default_memory_per_gpu"
    hint={t.gpuShareHint}
    bind:value={memory}
    example="32Gi"
  />
  <ClusterField bind:value={cluster} />
  <TextField
    label={t.nodes}
    at="/constraints"
    hint={t.nodesHint}
    rows={2}
    bind:value={nodes}
    example="gpu.model = A100"
  />
</FormDialog>
