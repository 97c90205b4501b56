<script lang="ts">
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { parseDuration } from '../../../contract/grammar/duration.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/nodes.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'

  const { node, close }: { node: Node; close: () => void } = $props()
  const { api, notices } = getConsole()
  let after = $state('1h')
  let reason = $state('')
  let restarts = $state(false)
  const seconds = $derived(after.trim() === '' ? 0 : parseDuration(after))
  const wrong = $derived(typeof seconds === 'number' ? undefined : seconds.error)

  async function drain(): Promise<string | undefined> {
    if (typeof seconds !== 'number') return seconds.error
    const body = { reason, deadline_seconds: seconds }
    await api.call(restarts ? 'nodes.reboot_notice' : 'nodes.drain', { params: { node: node.name }, body })
    notices.good(t.drainStarted(node.name))
    return undefined
  }
</script>

<FormDialog title={t.drainNode(node.name)} save={drain} {close} verb={t.drain} lacking={wrong !== undefined}>
  <p>{node.tasks ? t.drainTasks(node.tasks) : t.drainEmpty}</p>
  <TextField label={t.deadline} hint={t.deadlineHint} error={wrong} bind:value={after} />
  <TextField label={t.reason} at="/reason" optional hint={t.reasonHint} bind:value={reason} maxlength={500} />
  <label><input type="checkbox" bind:checked={restarts} /> {t.restarts}</label>
</FormDialog>
