<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/images.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import Progress from '../../ui/Progress.svelte'
  import TextFields from '../../ui/TextFields.svelte'

  const { close }: { close: () => void } = $props()
  const { api, login, notices } = getConsole()
  let form = $state({ image: '', to: '' })
  let progress = $state<{ bytes: number; total: number; digest: string | null }>()
  const fields = {
    image: { label: t.image, example: `${login.user}/tool:v1` },
    to: { label: t.destination, example: `registry.lab:5000/${login.user}/tool:v1` },
  }

  async function save(): Promise<undefined> {
    const body = { image: form.image.trim(), to: form.to.trim() }
    do progress = await api.call('images.push', { body })
    while (!progress.digest)
    notices.good(t.pushed(body.to))
  }
</script>

<FormDialog title={t.pushImage} {close} {save} verb={t.push} lacking={!form.image.trim() || !form.to.trim()}>
  <TextFields bind:form {fields} />
  {#if progress}<Progress sent={progress.bytes} size={progress.total} />{/if}
</FormDialog>
