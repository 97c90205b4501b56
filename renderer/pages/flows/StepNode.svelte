<script lang="ts">
  import { Handle, type Node, type NodeProps, Position } from '@xyflow/svelte'
  import type { Snippet } from 'svelte'

  const { id, data, isConnectable }: NodeProps<Node<{ content: Snippet<[name: string]> }>> = $props()
</script>

{@render data.content(id)}
<Handle type="target" position={Position.Left} {isConnectable} aria-hidden="true" />
<Handle type="source" position={Position.Right} {isConnectable} aria-hidden="true" />
