<script lang="ts">
  import type { CallOutput, Client } from '../../../contract/api/client.ts'
  import { t } from '../../messages/upgrade.ts'
  import UploadDialog from '../../ui/UploadDialog.svelte'

  const { close }: { close: () => void } = $props()

  async function send(client: Client, file: File): Promise<string> {
    const response = await client.raw('releases.import', {}, file)
    return t.imported(((await response.json()) as CallOutput<'releases.import'>).version)
  }
</script>

<UploadDialog title={t.importRelease} hint={t.importHint} accept=".tar" {send} {close} />
