<script lang="ts">
  import type { Snippet } from 'svelte'
  import type { MediaEntry } from '../../../contract/tracking/media.ts'
  import { t as files } from '../../messages/files.ts'
  import { t } from '../../messages/media.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import { fileUrl } from '../runs/files.ts'
  import type { Subject } from '../runs/subjects.ts'
  import MediaFileView from './MediaFileView.svelte'
  import RunCaption from './RunCaption.svelte'

  /** Shows one file of a panel in a dialog, in which the step and the run can be changed. */
  interface Props {
    key: string
    cells: readonly { subject: Subject; run: string; entry: MediaEntry | undefined }[]
    slider: Snippet
    enlarged: { run: string; file: number } | undefined
  }
  let { key, cells, slider, enlarged = $bindable() }: Props = $props()
  const at = $derived(cells.findIndex(({ run }) => run === enlarged?.run))
  const cell = $derived(cells[at])
  const media = $derived(cell?.entry && 'files' in cell.entry.media ? cell.entry.media : undefined)
  const file = $derived(media?.files[enlarged?.file ?? 0])
  const close = () => (enlarged = undefined)
  const turn = (by: number) => () =>
    (enlarged &&= { ...enlarged, run: cells.at((at + by) % cells.length)?.run ?? '' })
</script>

<Dialog open wide title={key} {close}>
  <div class="stack" style:--media-height="calc(100dvh - 17rem)">
    <div class="toolbar">
      {@render slider()}<RunCaption subject={cell?.subject} step={cell?.entry?.step} />
    </div>
    {#if cell && media && file}<MediaFileView run={cell.run} type={media.type} {file} label={key} />
    {:else}<p class="muted">{t.notYet}</p>{/if}
  </div>
  {#snippet actions()}
    {#if cells.length > 1}
      <Button onclick={turn(-1)}>{t.previousRun}</Button>
      <Button onclick={turn(1)}>{t.nextRun}</Button>
    {/if}
    {#if cell && file}<Button download href={fileUrl(cell.run, file.path)}>{files.download}</Button>{/if}
    <Button onclick={close}>{words.close}</Button>
  {/snippet}
</Dialog>
