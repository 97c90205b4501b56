<script lang="ts">
  import type { Run } from '../../../contract/tracking/run.ts'
  import { fieldGroups, t } from '../../messages/runs.ts'
  import Card from '../../ui/Card.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import KeyValues from './KeyValues.svelte'
  import { libraryOf } from './subjects.ts'
  import { groupTag, isInternalTag } from './tags.ts'

  const { run }: { run: Run } = $props()
  const params = $derived(Object.entries(run.params))
  const tags = $derived(Object.entries(run.tags).filter(([key]) => !isInternalTag(key) && key !== groupTag))
</script>

<Card title={fieldGroups.params}>
  <div class="stack">
    {#if params.length}<KeyValues entries={params} />
    {:else}<div style:color="var(--text-3)">
        {t.noParams}<CodeBlock code="{libraryOf(run)}.log_param('lr', 0.01)" />
      </div>{/if}
    {#if tags.length}<h3>{fieldGroups.tags}</h3>
      <KeyValues entries={tags} />{/if}
  </div>
</Card>
