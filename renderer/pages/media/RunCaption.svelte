<script lang="ts">
  import { t } from '../../messages/media.ts'
  import Swatch from '../../ui/Swatch.svelte'
  import type { Subject } from '../runs/subjects.ts'

  /** Names the run and the step of an entry. Either can be left out. */
  const { subject, step }: { subject: Subject | undefined; step: number | undefined } = $props()
</script>

<p>
  {#if subject}<Swatch color={subject.color} /><a href={subject.href} title={subject.name}>
      {subject.name}
    </a>{/if}
  {#if step !== undefined}<span class="muted number">{t.step(step)}</span>{/if}
</p>

<style>
  p {
    display: flex;
    align-items: center;
    gap: 0.35rem;
    margin-bottom: 0.15rem;
    font-size: var(--size-s);
    white-space: nowrap;
  }
  p:not(:has(*)) {
    display: none;
  }
  a {
    overflow: hidden;
    text-overflow: ellipsis;
    color: var(--text);
  }
</style>
