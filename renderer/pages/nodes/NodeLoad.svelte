<script lang="ts">
  import type { Node } from '../../../contract/cluster/nodes.ts'
  import { t } from '../../messages/nodes.ts'
  import { words } from '../../messages/words.ts'
  import Card from '../../ui/Card.svelte'
  import { unknown } from '../../ui/format.ts'
  import Meter from '../../ui/Meter.svelte'
  import RichText from '../../ui/RichText.svelte'
  import Time from '../../ui/Time.svelte'
  import { cpuLevel, diskLevel, memoryLevel } from './nodes.ts'

  const { node }: { node: Node } = $props()
</script>

<Card title={t.load}>
  {#snippet aside()}
    <span class="age">
      {#if node.usage}<RichText text={t.measured}>
          {#snippet when()}<Time at={node.usage?.at ?? null} relative />{/snippet}
        </RichText>{:else}{t.notYetMeasured}{/if}
    </span>
  {/snippet}
  <div class="loads">
    <div>
      <Meter label={words.cpu} {...cpuLevel(node)} />
      <p>{t.loadAverage} {node.usage?.load1.toFixed(2) ?? unknown}</p>
    </div>
    <div>
      <Meter label={words.memory} {...memoryLevel(node)} />
    </div>
    <div>
      <Meter label={words.disk} {...diskLevel(node)} />
    </div>
  </div>
</Card>

<style>
  .loads {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(12rem, 1fr));
    gap: 1.5rem;
  }
  .loads > div {
    display: grid;
    align-content: start;
    gap: 0.625rem;
    min-width: 0;
  }
  .age,
  p {
    font-size: var(--size-s);
    color: var(--text-3);
  }
</style>
