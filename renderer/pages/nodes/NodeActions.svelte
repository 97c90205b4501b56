<script lang="ts">
  import Ban from '@lucide/svelte/icons/ban'
  import CirclePlay from '@lucide/svelte/icons/circle-play'
  import Crown from '@lucide/svelte/icons/crown'
  import LogOut from '@lucide/svelte/icons/log-out'
  import Pencil from '@lucide/svelte/icons/pencil'
  import PowerOff from '@lucide/svelte/icons/power-off'
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/nodes.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Confirm from '../../ui/Confirm.svelte'
  import EditNode from './EditNode.svelte'
  import DrainNode from './DrainNode.svelte'
  import RemoveNode from './RemoveNode.svelte'

  const { node }: { node: Node } = $props()
  const { api, cluster, notices } = getConsole()
  let changing = $state(false)
  let draining = $state(false)
  let confirming = $state(false)
  let promoting = $state(false)
  let busy = $state(false)
  const params = $derived({ node: node.name })

  onUrlAction({ drain: () => (draining = !node.cordon?.drain), change: () => (changing = true) })

  async function act(done: string, failed: string, call: () => Promise<unknown>) {
    busy = true
    await notices.outcome(call, done, failed)
    busy = false
  }
  const cordon = () =>
    act(t.nodeCordoned(node.name), t.notCordoned(node.name), () =>
      api.call('nodes.cordon', { params, body: { reason: '' } }),
    )
  const uncordon = () =>
    act(t.nodeUncordoned(node.name), t.notUncordoned(node.name), () => api.call('nodes.uncordon', { params }))
  const promote = () =>
    act(t.promoted(node.name), t.notPromoted(node.name), () => api.call('nodes.promote', { params }))
  const confirmDown = () =>
    act(t.released(node.name), t.notConfirmed(node.name), () => api.call('nodes.confirm_down', { params }))
</script>

<Button icon={Pencil} onclick={() => (changing = true)}>{words.edit}</Button>
{#if node.cordon}
  <Button icon={CirclePlay} {busy} onclick={() => void uncordon()}>{t.uncordon}</Button>
{:else}
  <Button icon={Ban} {busy} onclick={() => void cordon()}>{t.cordon}</Button>
{/if}
{#if !node.cordon?.drain}
  <Button icon={LogOut} onclick={() => (draining = true)}>{t.drain}</Button>
{/if}
{#if cluster.info?.voters === 1 && node.role === 'learner' && !node.tie_breaker}
  <Button icon={Crown} {busy} onclick={() => (promoting = true)}>{t.promote}</Button>
{/if}
{#if node.liveness === 'unreachable' && node.tasks}
  <Button kind="danger" icon={PowerOff} onclick={() => (confirming = true)}>{t.confirmDown}</Button>
{/if}
<RemoveNode {node} />

{#if changing}<EditNode {node} close={() => (changing = false)} />{/if}
{#if draining}<DrainNode {node} close={() => (draining = false)} />{/if}
<Confirm
  open={promoting}
  title={t.promoteTitle(node.name)}
  verb={t.promote}
  kind="primary"
  close={() => (promoting = false)}
  confirm={promote}
>
  {t.promoteEffect(node.name)}
</Confirm>
<Confirm
  open={confirming}
  title={t.markDownTitle(node.name)}
  verb={t.markDown}
  close={() => (confirming = false)}
  confirm={confirmDown}
>
  {t.markDownEffect(node.tasks)}
</Confirm>
