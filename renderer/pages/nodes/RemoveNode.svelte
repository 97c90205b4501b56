<script lang="ts">
  import Trash2 from '@lucide/svelte/icons/trash-2'
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/nodes.ts'
  import { words } from '../../messages/words.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'

  const { node }: { node: Node } = $props()
  const { api, cluster, notices, router } = getConsole()

  async function remove() {
    const call = () => api.call('nodes.remove', { params: { node: node.name } })
    if (await notices.outcome(call, t.removed(node.name), t.notRemoved(node.name))) router.go(href('nodes'))
  }
</script>

<!-- Tasks are never given up by a click. -->
{#if cluster.nodes.length > 1}
  <ConfirmButton
    verb={words.remove}
    icon={Trash2}
    title={t.removeNode(node.name)}
    effect={node.tasks
      ? t.runsTasks(node.tasks)
      : `${t.removeEffect} ${node.liveness === 'ready' ? '' : t.removeUnknown}`}
    act={node.tasks ? undefined : remove}
  />
{/if}
