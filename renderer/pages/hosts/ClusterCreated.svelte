<script lang="ts">
  import { onMount } from 'svelte'
  import { askDesktop } from '../../api/desktop.ts'
  import { t } from '../../messages/hosts.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import RichText from '../../ui/RichText.svelte'

  const { name }: { name: string } = $props()
  /** The page holds the password only while this component is mounted. */
  let admin = $state.raw<{ user: string; password: string }>()
  onMount(async () => {
    admin = await askDesktop('hosts.password', {}).catch(() => undefined)
  })
</script>

{#if admin}
  <Card title={t.created(name)}>
    <p><RichText text={t.createdHint.replace('{user}', admin.user)} /></p>
    <p class="password mono">{admin.password} <CopyButton text={admin.password} what={t.password} /></p>
    <Button kind="primary" onclick={() => void askDesktop('hosts.passwordSaved', {})}>
      {t.passwordSaved}
    </Button>
  </Card>
{/if}

<style>
  .password {
    margin: 0.75rem 0;
    padding: 0.5rem 0.75rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
    font-size: var(--size-l);
    overflow-wrap: anywhere;
  }
</style>
