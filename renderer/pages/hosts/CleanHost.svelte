<script lang="ts">
  import { askDesktop } from '../../api/desktop.ts'
  import { t } from '../../messages/hosts.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'

  /**
   * Uninstalls the agent from a host that belongs to another cluster, which the user may be unable to log in
   * to.
   */
  const { target }: { target: string } = $props()
</script>

<ConfirmButton
  verb={t.uninstall}
  title={t.uninstallTitle(target)}
  effect={t.uninstallEffect}
  act={async () => void (await askDesktop('hosts.clean', { target, remove: false }))}
/>
