<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/queue.ts'
  import { words } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { parseLimit } from './queue.ts'
  import MountList from '../../kinds/MountList.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import { readSubjects } from './subjects.ts'

  const { close }: { close: () => void } = $props()
  const { api, cluster, notices } = getConsole()
  let name = $state('')
  let holders = $state('')
  let nodes = $state<string[]>([])
  let gpus = $state('')
  let starts = $state('')
  let ends = $state('')
  const subjects = new Reading(() => readSubjects(api))
  void subjects.refresh()
  let overRunning = $state(false)
  const most = $derived(parseLimit(gpus))
  const whole = $derived(name && holders.trim() && nodes.length && ends && !Number.isNaN(most))
  /** Converts the field's local time to UTC. */
  const utcOf = (local: string) => new Date(local).toISOString()

  async function save(): Promise<string | undefined> {
    await api.call('reservations.create', {
      body: {
        name,
        holders: holders.split(/[\s,]+/).filter(Boolean),
        nodes,
        ends_at: utcOf(ends),
        over_running: overRunning,
        ...(most === null ? {} : { gpus: most }),
        ...(starts ? { starts_at: utcOf(starts) } : {}),
      },
    })
    notices.good(t.reserved(name))
    return undefined
  }
</script>

<FormDialog title={t.newReservation} {close} {save} lacking={!whole}>
  <TextField label={words.name} at="/name" bind:value={name} example="course-week-1" />
  <MountList label={t.reservedFor} at="/holders" sources={subjects.value ?? []} bind:value={holders} />
  <Field label={t.nodes} at="/nodes">
    {#snippet children(control)}
      <select {...control} multiple bind:value={nodes} size={Math.min(6, Math.max(2, cluster.nodes.length))}>
        {#each cluster.nodes as node (node.id)}<option value={node.id}>{node.name}</option>{/each}
      </select>
    {/snippet}
  </Field>
  <TextField
    label={t.gpusPerNode}
    at="/gpus"
    hint={t.wholeNodes}
    error={Number.isNaN(most) ? t.expectedNumber : undefined}
    inputmode="numeric"
    bind:value={gpus}
  />
  <TextField label={t.from} at="/starts_at" hint={t.fromHint} type="datetime-local" bind:value={starts} />
  <TextField label={t.to} at="/ends_at" type="datetime-local" bind:value={ends} />
  <label><input type="checkbox" bind:checked={overRunning} /> {t.overRunning}</label>
</FormDialog>
