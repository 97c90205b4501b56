<script lang="ts">
  import TriangleAlert from '@lucide/svelte/icons/triangle-alert'
  import { t } from '../../messages/tasks.ts'
  import Badge from '../../ui/Badge.svelte'

  /** A task or an experiment. Nothing is shown unless one of its processes was killed for lack of memory. */
  const { of }: { of: { oom_killed?: boolean | undefined } } = $props()
</script>

{#if of.oom_killed}<Badge tone="warn" icon={TriangleAlert} title={t.oomWhy}>{t.oom}</Badge>{/if}
