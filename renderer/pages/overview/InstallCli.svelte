<script lang="ts">
  import SquareTerminal from '@lucide/svelte/icons/square-terminal'
  import { t } from '../../messages/overview.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Dialog from '../../ui/Dialog.svelte'

  let open = $state(false)
  const close = () => (open = false)
</script>

<Button icon={SquareTerminal} onclick={() => (open = true)}>{t.installCli}</Button>
{#if open}
  <!-- Loaded on demand, because the overview is part of the first load. -->
  {#await import('../settings/CommandLine.svelte') then { default: CommandLine }}
    <Dialog open title={t.installCli} {close}>
      <CommandLine />
      {#snippet actions()}<Button onclick={close}>{words.close}</Button>{/snippet}
    </Dialog>
  {/await}
{/if}
