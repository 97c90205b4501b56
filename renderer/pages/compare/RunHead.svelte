<script lang="ts">
  import Pin from '@lucide/svelte/icons/pin'
  import X from '@lucide/svelte/icons/x'
  import { t } from '../../messages/compare.ts'
  import Button from '../../ui/Button.svelte'
  import type { Subject } from '../runs/subjects.ts'

  interface Props {
    subject: Subject
    /** Whether this run is the baseline of the comparison. */
    isBase: boolean
    pin: () => void
    remove: () => void
  }
  const { subject, isBase, pin, remove }: Props = $props()
</script>

<span class="head">
  <a href={subject.href} title={subject.name}>{subject.name}</a>
  <span class="actions">
    <Button small kind="quiet" icon={Pin} label={t.baseline(subject.name)} pressed={isBase} onclick={pin} />
    <Button small kind="quiet" icon={X} label={t.remove(subject.name)} onclick={remove} />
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
  a {
    overflow: hidden;
    text-overflow: ellipsis;
    font-weight: 550;
  }
  .actions {
    display: flex;
    flex: none;
  }
</style>
