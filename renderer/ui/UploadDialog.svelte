<script lang="ts">
  import { onDestroy, type Snippet } from 'svelte'
  import type { Client } from '../../contract/api/client.ts'
  import type { ProblemError } from '../../contract/api/problem.ts'
  import { problemFrom } from '../api/client.ts'
  import { getConsole } from '../app/context.ts'
  import { t } from '../messages/ui.ts'
  import { words } from '../messages/words.ts'
  import type { UploadTools } from '../state/uploads.svelte.ts'
  import Button from './Button.svelte'
  import Dialog from './Dialog.svelte'
  import Field from './Field.svelte'
  import ProblemView from './ProblemView.svelte'
  import Progress from './Progress.svelte'

  interface Props {
    title: string
    /** Describes the expected file. */
    hint: string
    accept: string
    /** Additional fields, which are disabled during the upload. */
    more?: Snippet<[sending: boolean]>
    /** Whether another field is incomplete or invalid. */
    lacking?: boolean
    /** Uploads the file, and resolves to the success message. */
    send: (client: Client, file: File, tools: UploadTools) => Promise<string>
    close: () => void
  }
  const { title, hint, accept, more, lacking = false, send, close }: Props = $props()
  const { notices, uploads } = getConsole()
  let files = $state.raw<FileList>()
  let problem = $state.raw<ProblemError>()
  let running = $state(false)
  let closed = false
  const file = $derived(files?.[0])
  const upload = $derived(running ? uploads.items.find((one) => one.name === file?.name) : undefined)

  async function start() {
    if (!file) return
    const given = file
    running = true
    problem = undefined
    try {
      const done = await uploads.run(given.name, given.size, (client, tools) => send(client, given, tools))
      if (done !== undefined) notices.good(done)
      if (done !== undefined && !closed) close()
    } catch (error) {
      if (closed) notices.bad(t.notImported(given.name), error)
      else problem = problemFrom(error)
    }
    running = false
  }

  onDestroy(() => (closed = true))
</script>

<Dialog open {title} {close}>
  <div class="stack">
    <Field label={t.file} {hint}>
      {#snippet children(control)}
        <input {...control} type="file" {accept} bind:files disabled={running} />
      {/snippet}
    </Field>
    {@render more?.(running)}
    {#if upload}
      {const { sent, size, stop } = $derived(upload)}
      <Progress label={sent < size ? t.uploaded : t.storing} {sent} {size} />
      <p class="muted">
        {t.uploadContinues}
        <Button small kind="quiet" onclick={stop}>{t.cancelUpload}</Button>
      </p>
    {/if}
    {#if problem}<ProblemView {problem} />{/if}
  </div>
  {#snippet actions()}
    <Button onclick={close}>{running ? words.close : words.cancel}</Button>
    <Button kind="primary" busy={running} disabled={!file || lacking} onclick={() => void start()}>
      {t.import}
    </Button>
  {/snippet}
</Dialog>
