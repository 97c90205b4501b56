<script lang="ts">
  import type { CallOutput, Client } from '../../../contract/api/client.ts'
  import { ImageName } from '../../../contract/cluster/images.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/images.ts'
  import { words } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import UploadDialog from '../../ui/UploadDialog.svelte'
  import { nameOf } from './images.ts'

  const { close }: { close: () => void } = $props()
  const { login } = getConsole()
  let name = $state('')
  const wrong = $derived.by(() => {
    const checked = name.trim() === '' ? undefined : ImageName.safeParse(name.trim())
    return checked && !checked.success ? checked.error.issues[0]?.message : undefined
  })

  async function send(client: Client, file: File): Promise<string> {
    const query = name.trim() ? { name: name.trim() } : {}
    const response = await client.raw('images.import', { query }, file)
    const { items } = (await response.json()) as CallOutput<'images.import'>
    return t.imported(items.map(nameOf).join(', '))
  }
</script>

<UploadDialog
  title={t.importImage}
  hint={t.fileHint}
  accept=".tar,.gz,.tgz,.zst"
  lacking={wrong !== undefined}
  {send}
  {close}
>
  {#snippet more(sending)}
    <Field label={words.name} optional hint={t.nameHint} error={wrong}>
      {#snippet children(control)}
        <input
          {...control}
          bind:value={name}
          placeholder="{login.user?.toLowerCase()}/tool:v1"
          autocomplete="off"
          disabled={sending}
        />
      {/snippet}
    </Field>
  {/snippet}
</UploadDialog>
