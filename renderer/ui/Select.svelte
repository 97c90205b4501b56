<script lang="ts">
  /** A drop-down list with its label beside it, for toolbars. */
  interface Props {
    label: string
    options: readonly (readonly [key: string, title: string])[]
    current: string
    select: (key: string) => void
    /** The maximum width, as a CSS length. */
    width?: string
  }
  const { label, options, current, select, width = '12rem' }: Props = $props()
  const id = $props.id()
</script>

<span class="toolbar">
  <label for={id}>{label}</label>
  <select
    {id}
    value={current}
    onchange={(event) => select(event.currentTarget.value)}
    style:max-width={width}
  >
    {#each options as [key, title] (key)}<option value={key}>{title}</option>{/each}
  </select>
</span>
