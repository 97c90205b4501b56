<script lang="ts">
  import { tick, untrack } from 'svelte'
  import { VList, type VListHandle } from 'virtua/svelte'
  import ArrowDown from '@lucide/svelte/icons/arrow-down'
  import { t } from '../messages/ui.ts'
  import Button from './Button.svelte'
  import LogRow from './LogRow.svelte'
  import LogTools from './LogTools.svelte'
  import type { BufferedLine } from './log-buffer.ts'
  import type { LogModel } from './log.svelte.ts'

  interface Props {
    model: LogModel
    /** The log's owner, which names the downloaded file. */
    name: string
    /** The placeholder text for an empty log. */
    waiting: string
    showTask: boolean
    /** Whether timestamps are shown initially. */
    withTimes?: boolean
    whole: () => Promise<Blob>
    /** The address of the full log, which the desktop app saves without holding it in memory. */
    url?: string
    /** Shows the preceding lines. Absent if there are none. */
    earlier?: (() => void) | undefined
    /** Returns to the newest lines. Absent if they are already shown. */
    newest?: (() => void) | undefined
  }
  const { model, name, waiting, showTask, withTimes = false, whole, url, earlier, newest }: Props = $props()

  // TypeScript 7 cannot read the types of virtua's components, which ship without declarations.
  let listComponent = $state<unknown>()
  const list = $derived(listComponent as VListHandle | undefined)
  let wrap = $state(true)
  let times = $state(untrack(() => withTimes))
  let lastOffset = 0

  $effect(() => {
    const last = model.rows.length - 1
    if (model.follow && list && last >= 0) void guide(last, 'end')
  })
  $effect(() => {
    if (model.current !== undefined) void guide(model.current, 'center')
  })

  async function guide(index: number, align: 'end' | 'center') {
    await tick()
    list?.scrollToIndex(index, { align })
  }

  /** Scrolling up stops following the log, and scrolling to the end resumes it. */
  function scrolled(offset: number) {
    if (!list) return
    const up = offset < lastOffset
    lastOffset = offset
    const atEnd = offset + list.getViewportSize() >= list.getScrollSize() - 24
    if (up && !atEnd) model.follow = false
    else if (!up && atEnd && !model.search) model.follow = true
  }

  function wheeled(event: WheelEvent) {
    if (event.deltaY < 0 && list && list.getScrollSize() > list.getViewportSize()) model.follow = false
  }
</script>

<section class="view" aria-label={t.log}>
  <LogTools {model} {name} {whole} {url} {earlier} {newest} bind:wrap bind:times />
  <div class="paper" role="log" aria-live="off" aria-label={t.logLines} onwheel={wheeled}>
    {#if model.rows.length}
      <!-- Scrollable by keyboard. -->
      <VList
        bind:this={listComponent}
        data={model.rows}
        getKey={(row: BufferedLine) => row.seq}
        onscroll={scrolled}
        tabindex={0}
      >
        {#snippet children(row: BufferedLine, at: number)}
          <LogRow {row} {wrap} {times} {showTask} search={model.search} current={at === model.current} />
        {/snippet}
      </VList>
    {:else}
      <p class="waiting">{waiting}</p>
    {/if}
    {#if !model.follow && model.rows.length}
      <div class="jump">
        <Button small kind="primary" icon={ArrowDown} onclick={() => (model.follow = true)}>
          {model.unread ? t.newLines(model.unread) : t.follow}
        </Button>
      </div>
    {/if}
  </div>
</section>

<style>
  .view {
    display: flex;
    flex-direction: column;
    height: 100%;
    min-height: 16rem;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--surface);
    overflow: hidden;
  }
  .paper {
    position: relative;
    flex: 1;
    min-height: 0;
    font-family: var(--mono);
    font-size: 0.78125rem;
    line-height: 1.55;
    letter-spacing: 0;
    font-variant-ligatures: none;
    background: light-dark(oklch(0.992 0.002 232), oklch(0.168 0.012 248));
  }
  .waiting {
    padding: 1rem;
    font-family: var(--font);
    font-size: var(--size-m);
    color: var(--text-3);
  }
  .jump {
    position: absolute;
    right: 1.25rem;
    bottom: 0.875rem;
    font-family: var(--font);
    letter-spacing: -0.006em;
  }
</style>
