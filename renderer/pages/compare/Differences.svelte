<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/compare.ts'
  import Card from '../../ui/Card.svelte'
  import Choice from '../../ui/Choice.svelte'
  import { byRelevance } from '../runs/fields.ts'
  import { metricKeysOf, type Subject } from '../runs/subjects.ts'
  import { listed } from './chosen.ts'
  import CompareTable from './CompareTable.svelte'
  import { resultsOf } from './results.ts'

  const { subjects, remove }: { subjects: readonly Subject[]; remove: (id: string) => void } = $props()
  const { router } = getConsole()
  const maxMetrics = 40
  const turned = $derived(listed(router.query('turned')))
  const keys = $derived(byRelevance(metricKeysOf(subjects, router.query('metric'))))
  const metrics = $derived(
    keys.slice(0, maxMetrics).map((key) => resultsOf(subjects, key, turned.includes(key))),
  )
  const base = $derived(subjects.findIndex(({ id }) => id === router.query('base')))
  const everything = $derived(router.query('rows') === 'all')
  const options = [
    { key: 'differing', title: t.differing },
    { key: 'all', title: t.everything },
  ]

  const pin = (id: string) => router.setQuery({ base: id === router.query('base') ? undefined : id })
  const turn = (key: string) =>
    router.setQuery({
      turned: (turned.includes(key) ? turned.filter((one) => one !== key) : [...turned, key]).join(),
    })
</script>

<Card title={t.sideBySide} flush>
  {#snippet aside()}
    <Choice
      label={t.rows}
      {options}
      current={everything ? 'all' : 'differing'}
      select={(key) => router.setQuery({ rows: key === 'all' ? key : undefined })}
    />
  {/snippet}
  <CompareTable {subjects} {metrics} {everything} {base} {pin} {remove} {turn} />
  {#if keys.length > maxMetrics}<p class="sheet-more">{t.moreMetrics(keys.length - maxMetrics)}</p>{/if}
</Card>
