<script lang="ts">
  import { t } from '../messages/ui.ts'
  import { bytes } from './format.ts'
  import Meter from './Meter.svelte'

  /** The progress of a transfer, in bytes. `rate` is in bytes per second. */
  const {
    label = t.uploaded,
    sent,
    size,
    rate,
  }: { label?: string; sent: number; size: number; rate?: number | undefined } = $props()
</script>

<div role="status">
  <Meter
    {label}
    value={sent / (size || 1)}
    text={t.sentOf(bytes(sent), bytes(size)) + (rate ? ` · ${bytes(rate)}/s` : '')}
  />
</div>
