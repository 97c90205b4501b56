<script lang="ts">
  import ChevronDown from '@lucide/svelte/icons/chevron-down'
  import ChevronUp from '@lucide/svelte/icons/chevron-up'
  import Clock from '@lucide/svelte/icons/clock'
  import Download from '@lucide/svelte/icons/download'
  import WrapText from '@lucide/svelte/icons/wrap-text'
  import { t } from '../messages/ui.ts'
  import { locale } from '../messages/language.ts'
  import { inDesktop } from '../api/desktop.ts'
  import { downloads } from '../state/downloads.svelte.ts'
  import Button from './Button.svelte'
  import { save } from './save.ts'
  import SearchField from './SearchField.svelte'
  import type { LogModel } from './log.svelte.ts'

  interface Props {
    model: LogModel
    name: string
    wrap: boolean
    times: boolean
    /** Fetches the full log, including lines that are not buffered. */
    whole: () => Promise<Blob>
    url: string | undefined
    earlier: (() => void) | undefined
    newest: (() => void) | undefined
  }
  let { model, name, wrap = $bindable(), times = $bindable(), whole, url, earlier, newest }: Props = $props()
  let saving = $state(false)

  /** Saves the full log, or the buffered lines if the request fails. */
  async function download() {
    if (url && inDesktop()) return downloads.start({ name: `${name}.log`, url, accept: 'text/plain' })
    saving = true
    save(`${name}.log`, await whole().catch(() => model.text()))
    saving = false
  }

  const number = (value: number) => value.toLocaleString(locale)

  function key(event: KeyboardEvent) {
    if (event.key === 'Enter') model.step(event.shiftKey ? -1 : 1)
    else if (event.key === 'Escape') model.search = ''
  }
</script>

<div class="tools">
  <div class="search">
    <SearchField
      label={t.logSearch}
      hint={t.search}
      text={model.search}
      change={(text) => (model.search = text)}
      pressed={key}
    />
  </div>
  {#if model.search}
    <span class="number" role="status">
      {model.hits.length
        ? t.match(model.hitNumber, model.hits.length)
        : model.isCut
          ? t.noMatchShown
          : t.noMatch}
    </span>
    <Button small kind="quiet" icon={ChevronUp} label={t.previousMatch} onclick={() => model.step(-1)} />
    <Button small kind="quiet" icon={ChevronDown} label={t.nextMatch} onclick={() => model.step(1)} />
  {/if}
  <span class="space"></span>
  <span class="number count">
    {#if model.read}
      {t.lines(number(model.lines.length), model.lines.length === 1)}
    {/if}
  </span>
  <Button
    small
    kind="quiet"
    icon={Clock}
    label={t.showTimes}
    pressed={times}
    onclick={() => (times = !times)}
  />
  <Button small kind="quiet" icon={WrapText} label={t.wrap} pressed={wrap} onclick={() => (wrap = !wrap)} />
  <Button small kind="quiet" icon={Download} label={t.downloadLog} busy={saving} onclick={download} />
</div>
{#if model.isCut || newest}
  <div class="cut">
    <span>{(newest ? t.cutEarlier : t.cut)(number(model.lines.length))}</span>
    {#if earlier}<Button small onclick={earlier}>{t.earlierLines}</Button>{/if}
    {#if newest}<Button small onclick={newest}>{t.newestLines}</Button>{/if}
    <Button small icon={Download} busy={saving} onclick={download}>{t.downloadLog}</Button>
  </div>
{/if}

<style>
  .tools {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.25rem;
    padding: 0.35rem 0.5rem;
    border-bottom: 1px solid var(--line);
    font-size: var(--size-s);
    color: var(--text-2);
  }
  .cut {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.25rem 0.75rem;
    padding: 0.35rem 0.875rem;
    border-bottom: 1px solid var(--line);
    background: var(--warn-soft);
    font-size: var(--size-s);
  }
  .search {
    display: flex;
    width: 13rem;
  }
  .search :global(input) {
    min-height: 1.75rem;
  }
  .space {
    flex: 1;
  }
  .count {
    margin-inline-end: 0.5rem;
    color: var(--text-3);
  }
</style>
