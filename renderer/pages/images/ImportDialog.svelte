<script lang="ts">
  import type { Client } from '../../../contract/api/client.ts'
  import { imageUploadId, uploadImage } from '../../../contract/api/image-upload.ts'
  import { ImageName } from '../../../contract/cluster/images.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/images.ts'
  import { words } from '../../messages/words.ts'
  import type { UploadTools } from '../../state/uploads.svelte.ts'
  import TextField from '../../ui/TextField.svelte'
  import UploadDialog from '../../ui/UploadDialog.svelte'
  import { nameOf } from './images.ts'

  const { close }: { close: () => void } = $props()
  const { login, notices } = getConsole()
  let name = $state('')
  const wrong = $derived.by(() => {
    const checked = name.trim() === '' ? undefined : ImageName.safeParse(name.trim())
    return checked && !checked.success ? checked.error.issues[0]?.message : undefined
  })

  async function send(_: Client, file: File, { clientFor, report }: UploadTools): Promise<string> {
    const id = await imageUploadId(file, file.lastModified)
    let received = 0
    const items = await uploadImage(
      clientFor((bytes) => report(received + bytes)),
      file,
      {
        id,
        name: name.trim() || undefined,
        onProgress: (bytes) => report((received = bytes)),
        onRestart: () => notices.good(t.uploadRestarted),
      },
    )
    return t.imported(items.map(nameOf).join(', '))
  }
</script>

<UploadDialog
  title={t.importImage}
  hint={t.fileHint}
  accept=".tar,.gz,.tgz,.bz2,.xz,.zst"
  lacking={wrong !== undefined}
  {send}
  {close}
>
  {#snippet more(sending)}
    <TextField
      label={words.name}
      optional
      hint={t.nameHint}
      error={wrong}
      bind:value={name}
      example="{login.user?.toLowerCase()}/tool:v1"
      disabled={sending}
    />
  {/snippet}
</UploadDialog>
