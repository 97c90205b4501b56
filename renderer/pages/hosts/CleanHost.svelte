<script lang="ts">
  import { askDesktop } from '../../api/desktop.ts'
  import { t } from '../../messages/hosts.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'

  /** For a host that was refused because it is in another cluster: nobody may be signed in there who could remove it. */
  const { target }: { target: string } = $props()
</script>

<ConfirmButton
  verb={t.uninstall}
  title={t.uninstallTitle(target)}
  effect={t.uninstallEffect}
  act={async () => void (await askDesktop('hosts.clean', { target, remove: false }))}
/>
