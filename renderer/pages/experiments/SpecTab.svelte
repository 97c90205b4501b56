<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { specToInput } from '../../../contract/workload/spec-to-input.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'
  import Card from '../../ui/Card.svelte'
  import Choice from '../../ui/Choice.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import CodeChanges from './CodeChanges.svelte'
  import JobCode from './JobCode.svelte'
  import SpecText from './SpecText.svelte'

  const { experiment }: { experiment: Experiment } = $props()
  const { api } = getConsole()
  const flow = $derived(experiment.progress && experiment.id)
  const document = $derived(
    flow ? api.call('experiments.document', { params: { experiment: flow } }) : specToInput(experiment.spec),
  )
  const formats = [
    { key: 'yaml', title: 'YAML' },
    { key: 'json', title: 'JSON' },
  ] as const
  let format = $state<'yaml' | 'json'>('yaml')
</script>

<div class="stack">
  <Card title={t.storedSpec}>
    {#snippet aside()}
      <Choice label={t.format} options={formats} current={format} select={(key) => (format = key)} />
    {/snippet}
    {#await document then value}<SpecText {value} {format} />
    {:catch error}<ProblemView problem={problemFrom(error)} />{/await}
  </Card>
  <CodeChanges {experiment} />
  <JobCode {experiment} />
</div>
