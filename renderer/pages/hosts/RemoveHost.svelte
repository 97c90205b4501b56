<script lang="ts">
  import X from '@lucide/svelte/icons/x'
  import { askDesktop } from '../../api/desktop.ts'
  import { t } from '../../messages/hosts.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Dialog from '../../ui/Dialog.svelte'

  /**
   * If `isPartlyInstalled`, offers to uninstall first, because the leftovers would stop the host from joining
   * another cluster.
   */
  const { target, isPartlyInstalled }: { target: string; isPartlyInstalled: boolean } = $props()
  let asking = $state(false)

  const remove = () => askDesktop('hosts.remove', { target })

  async function clean() {
    asking = false
    await askDesktop('hosts.clean', { target, remove: true })
  }
</script>

<Button
  small
  kind="quiet"
  icon={X}
  label={t.removeHost(target)}
  onclick={() => (isPartlyInstalled ? (asking = true) : void remove())}
/>
<Dialog open={asking} title={t.partialTitle(target)} close={() => (asking = false)}>
  {t.partialEffect}
  {#snippet actions()}
    <Button onclick={() => (asking = false)}>{words.cancel}</Button>
    <Button onclick={() => void remove()}>{t.keepInstallation}</Button>
    <Button kind="danger" onclick={() => void clean()}>{t.uninstall}</Button>
  {/snippet}
</Dialog>
