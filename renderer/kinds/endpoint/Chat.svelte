<script lang="ts">
  import ImagePlus from '@lucide/svelte/icons/image-plus'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/endpoints.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { EndpointCall } from './call.svelte.ts'
  import { maxImageSide } from './chat-images.ts'
  import ChatExchange from './ChatExchange.svelte'
  import ChatImages from './ChatImages.svelte'
  import { Conversation } from './conversation.svelte.ts'

  const { id, takesImages }: { id: string; takesImages: boolean } = $props()
  const call = new EndpointCall(getConsole().api)
  const chat = new Conversation(call)
  let form: HTMLFormElement
  let picker = $state<HTMLInputElement>()
  const prompt = $derived({
    label: t.message,
    error: chat.imageError,
    hint: takesImages ? `${t.newLineHint} ${t.imagesHint(maxImageSide)}` : t.newLineHint,
  })

  function send(event: Event) {
    event.preventDefault()
    void chat.send(id)
  }

  function sendOnEnter(event: KeyboardEvent) {
    // In an input method, such as Pinyin, Enter confirms a word.
    if (event.key === 'Enter' && !event.shiftKey && !event.isComposing) send(event)
  }

  function attach(event: Event, files: FileList | null | undefined) {
    if (!files?.length) return
    event.preventDefault()
    if (takesImages) chat.attach(files)
    else chat.imageError = t.noImages
    // Otherwise the same file could not be chosen again.
    if (picker) picker.value = ''
  }

  function paste(event: ClipboardEvent) {
    // Office programs copy text together with a picture of it.
    if (!event.clipboardData?.types.includes('text/rtf')) attach(event, event.clipboardData?.files)
  }

  function remove(at: number) {
    chat.draft.images.splice(at, 1)
    chat.imageError = undefined
    form.querySelector('textarea')?.focus()
  }
</script>

<Card>
  <form
    class="stack"
    bind:this={form}
    onsubmit={send}
    onpaste={paste}
    ondragover={(event) => event.preventDefault()}
    ondrop={(event) => attach(event, event.dataTransfer?.files)}
  >
    <div class="stack" role="log" aria-label={t.chat} aria-busy={call.running}>
      {#each chat.exchanges as exchange, at (at)}
        <ChatExchange model={id} {exchange} isRunning={call.running && at === chat.exchanges.length - 1} />
      {/each}
    </div>
    {#if call.problem}<ProblemView problem={call.problem} />{/if}
    {#if chat.failure}<ProblemView
        problem={{ message: t.response(call.status ?? 0), hint: chat.failure }}
      />{/if}
    <TextField bind:value={chat.draft.prompt} {...prompt} rows={3} onkeydown={sendOnEnter} />
    <ChatImages images={chat.draft.images} onremove={remove} />
    <div class="toolbar">
      <Button kind="primary" type="submit" busy={call.running}>{t.send}</Button>
      {#if takesImages}
        <Button icon={ImagePlus} onclick={() => picker?.click()}>{t.attachImage}</Button>
        <input
          bind:this={picker}
          type="file"
          accept="image/*"
          multiple
          hidden
          onchange={(event) => attach(event, picker?.files)}
        />
      {/if}
      {#if call.running}<Button onclick={call.stop}>{t.stop}</Button>
      {:else if chat.exchanges.length}<Button onclick={() => (chat.exchanges = [])}>{t.clear}</Button>{/if}
    </div>
  </form>
</Card>
