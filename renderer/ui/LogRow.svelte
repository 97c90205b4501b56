<script lang="ts">
  import './log-colors.css'
  import { t } from '../messages/ui.ts'
  import { marked, pieces } from './ansi.ts'
  import { formatUtc } from '../../contract/grammar/duration.ts'
  import { clockTime } from './format.ts'
  import type { BufferedLine } from './log-buffer.ts'

  interface Props {
    row: BufferedLine
    wrap: boolean
    times: boolean
    showTask: boolean
    search: string
    current: boolean
  }
  const { row, wrap, times, showTask, search, current }: Props = $props()
  const task = $derived(showTask ? row.line.task.split('-').slice(-2).join('-') : '')
  const parts = $derived(marked(pieces(row.line.text), search))
</script>

{#if row.begins}<p>{task && `${task} · `}{t.attempt(row.begins)}</p>{/if}
<div class={['line', row.line.stream, { wrap, current }]}>
  {#if times}<time class="quiet" datetime={row.line.time} title={formatUtc(row.line.time)}>
      {clockTime(row.line.time)}
    </time>{/if}
  {#if task}<span class="quiet task">{task}</span>{/if}
  <span class="text">
    {#if row.line.stream === 'stderr'}<span class="visually-hidden">
        stderr:
      </span>{/if}{#each parts as part, at (at)}<span
        class={[part.classes, { hit: part.hit }]}
        style:color={part.color}
        style:background-color={part.background}
      >
        {part.text}
      </span>{:else}&nbsp;{/each}
  </span>
</div>

<style>
  .line {
    display: flex;
    gap: 0.75rem;
    padding: 0 0.875rem;
    border-inline-start: 2px solid transparent;
    white-space: pre;
    min-height: 1.55em;
  }
  p {
    margin: 0.5rem 0.875rem 0.25rem;
    padding-bottom: 0.15rem;
    border-bottom: 1px solid var(--line);
    font-family: var(--font);
    color: var(--text-3);
  }
  .wrap {
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
  .text {
    min-width: 0;
  }
  .line:not(.wrap) .text {
    white-space: pre;
  }
  .stderr {
    border-inline-start-color: var(--warn-fill);
  }
  .current {
    background: var(--accent-soft);
  }
  .quiet {
    flex: none;
    color: var(--text-3);
    user-select: none;
  }
  .task {
    min-width: 5rem;
  }
  .hit {
    border-radius: 2px;
    background: light-dark(oklch(0.88 0.13 95), oklch(0.48 0.1 90)) !important;
  }
</style>
