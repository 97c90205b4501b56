<script lang="ts">
  import { seriesColor } from './series-color.ts'

  /** Shows the color of a curve. Without a color, it only takes up the space. */
  const { color }: { color: number | undefined } = $props()
</script>

<i style:background={color === undefined ? undefined : seriesColor(color)}></i>

<style>
  i {
    flex: none;
    width: 10px;
    height: 10px;
    border-radius: 3px;
  }
</style>
