<script lang="ts">
  import type { HandoverRequest } from '../../../contract/data/handover.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/handover.ts'
  import Button from '../../ui/Button.svelte'
  import HandoverDialog from './HandoverDialog.svelte'

  const { kind, ref, closed }: { kind: HandoverRequest['kind']; ref?: string; closed?: () => void } = $props()
  const { login } = getConsole()
  let isOpen = $state(false)

  function close() {
    isOpen = false
    closed?.()
  }
</script>

{#if login.isAdmin}<div><Button onclick={() => (isOpen = true)}>{t.handOverWork}</Button></div>{/if}
{#if isOpen}<HandoverDialog {kind} {ref} {close} />{/if}
