<script lang="ts">
  import Pin from '@lucide/svelte/icons/pin'
  import X from '@lucide/svelte/icons/x'
  import { t } from '../../messages/compare.ts'
  import Button from '../../ui/Button.svelte'
  import type { Run } from './results.ts'
  import RunName from './RunName.svelte'

  interface Props {
    run: Run
    /** The others are shown by how they differ from it. */
    isBase: boolean
    pin: () => void
    remove: () => void
  }
  const { run, isBase, pin, remove }: Props = $props()
</script>

<span class="head">
  <RunName {run} />
  <span class="actions">
    <Button small kind="quiet" icon={Pin} label={t.baseline(run.label)} pressed={isBase} onclick={pin} />
    <Button small kind="quiet" icon={X} label={t.remove(run.label)} onclick={remove} />
  </span>
</span>

<style>
  .head {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: 0.25rem;
    font-size: var(--size-m);
  }
  .actions {
    display: flex;
    flex: none;
  }
</style>
