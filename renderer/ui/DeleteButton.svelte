<script lang="ts">
  import type { ComponentProps } from 'svelte'
  import type { DeletionTarget } from '../../contract/data/deletion.ts'
  import { words } from '../messages/words.ts'
  import Button from './Button.svelte'
  import DeleteDialog from './DeleteDialog.svelte'

  /** Opens a DeleteDialog for the targets as they are at the click, because live lists change under it. */
  interface Props extends Pick<ComponentProps<typeof Button>, 'small' | 'label'> {
    targets: readonly DeletionTarget[]
    name: string
    verb?: string
    deleted: () => void
  }
  const { targets, name, verb = words.delete, deleted, ...button }: Props = $props()
  let asked = $state.raw<Pick<Props, 'targets' | 'name'>>()
</script>

<Button {...button} kind="danger" disabled={!targets.length} onclick={() => (asked = { targets, name })}>
  {verb}
</Button>
{#if asked}<DeleteDialog {...asked} {deleted} close={() => (asked = undefined)} />{/if}
