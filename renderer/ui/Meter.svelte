<script lang="ts">
  import { t } from '../messages/ui.ts'
  import { unknown } from './format.ts'

  interface Props {
    label: string
    /** 0–1; null when not measured. */
    value: number | null
    text: string
    /** The allocated fraction, drawn as a marker on the bar. */
    reserved?: number | null
    /** Whether high values are shown as a warning, as for memory and disk. */
    scarce?: boolean
    title?: string
    slim?: boolean
    /** Hides the label. */
    bare?: boolean
  }
  const {
    label,
    value,
    text,
    reserved = null,
    scarce = false,
    title,
    slim = false,
    bare = false,
  }: Props = $props()
  /** Clamped, because usage can exceed a quota that was lowered. */
  const percent = $derived(Math.min(1, value ?? 0) * 100)
  /** The bar is translated instead of resized, so that its animation does not trigger layout. */
  const place = $derived(value ? `calc(max(2px, ${percent}%) - 100%)` : '-100%')
  const tone = $derived(!scarce || value === null ? '' : value >= 0.97 ? 'bad' : value >= 0.9 ? 'warn' : '')
</script>

<div class={['meter', { slim }]} {title}>
  <div class="head">
    {#if !bare}<span class="label">{label}</span>{/if}
    <span class="number">{value === null && text === '' ? unknown : text}</span>
  </div>
  <div
    class="track"
    role="meter"
    aria-label={label}
    aria-valuemin={0}
    aria-valuemax={100}
    aria-valuenow={Math.round(percent)}
    aria-valuetext={value === null ? t.notMeasured : text}
    {title}
  >
    {#if value !== null}<span class={['fill', tone]} style:translate={place}></span>{/if}
    {#if reserved !== null && reserved > 0}
      <span class="reserved" style:left="{Math.min(99, reserved * 100)}%"></span>
    {/if}
  </div>
</div>

<style>
  .head {
    display: flex;
    justify-content: space-between;
    gap: 0.5rem;
    margin-bottom: 0.25rem;
    font-size: var(--size-s);
    line-height: 1.3;
    white-space: nowrap;
  }
  .label {
    color: var(--text-3);
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .track {
    position: relative;
    height: 6px;
    border-radius: 3px;
    background: var(--track);
    overflow: hidden;
  }
  .slim .track {
    height: 4px;
  }
  .fill {
    position: absolute;
    inset: 0;
    border-radius: 3px;
    background: light-dark(oklch(0.6 0.1 232), oklch(0.68 0.1 230));
    transition: translate 0.6s ease-out;
  }
  .warn {
    background: var(--warn-fill);
  }
  .bad {
    background: var(--bad-fill);
  }
  .reserved {
    position: absolute;
    top: 0;
    bottom: 0;
    width: 2px;
    background: var(--text);
    opacity: 0.75;
  }
</style>
