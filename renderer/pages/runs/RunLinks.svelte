<script lang="ts">
  import type { Subject } from './subjects.ts'

  const { subjects, most }: { subjects: readonly Subject[]; most: number } = $props()
</script>

<span class="toolbar" style:gap="0 1rem">
  {#each subjects.slice(0, most) as { id, href, name } (id)}<a {href}>{name}</a>{/each}
  {#if subjects.length > most}<span>+{subjects.length - most}</span>{/if}
</span>
