<script lang="ts">
  const { size = 24 }: { size?: number } = $props()
</script>

<svg viewBox="0 0 32 32" width={size} height={size} aria-hidden="true">
  <rect width="32" height="32" rx="8" fill="var(--accent-fill)" />
  <path
    d="M18 8.6h3.2M18 8.600v4"
    stroke="var(--on-accent)"
    stroke-width="1.800"
    stroke-linecap="round"
    fill="none"
  />
  <path
    d="M14.200 12.200h6.300l.9 2.600h1.100a4.600 4.600 0 0 1 0 9.200H11.500c-1.900 0-3.300-.7-4.500-1.900L4.600 23.800v-8.800l2.400 1.700c1.200-1.200 2.600-1.900 4.500-1.900h1.800z"
    fill="var(--on-accent)"
  />
  {#each [13, 17.5, 22] as x (x)}<circle cx={x} cy="19.400" r="1.350" fill="var(--accent-fill)" />{/each}
</svg>
