<script lang="ts">
  import type { ResourceMetadata } from '../../contract/kinds/define.ts'
  import { getConsole } from '../app/context.ts'
  import { t } from '../messages/datasets.ts'
  import { t as storageTexts } from '../messages/storages.ts'
  import { unknown } from '../ui/format.ts'
  import { Reading } from '../ui/read.svelte.ts'
  import TextFields from '../ui/TextFields.svelte'

  type Values = Record<'datasets' | 'storages', string>
  /** Edits the datasets and storages of a workload. A field is hidden while there is nothing to enter in it. */
  let { form = $bindable(), errors = {} }: { form: Values; errors?: Partial<Values> } = $props()
  const { api, login } = getConsole()
  const query = { page_size: 20 }
  const datasets = new Reading(async () => (await api.call('datasets.list', { query })).items)
  const storages = new Reading(async () => (await api.call('storages.list', { query })).items)
  void datasets.refresh()
  void storages.refresh()

  function fieldOf(
    key: keyof Values,
    items: readonly ResourceMetadata[] = [],
    hint: (names: string) => string,
  ) {
    const names = items.map(({ id, name, owner }) => (owner === login.user ? name : id)).join(', ')
    return (
      !!(names || form[key] || errors[key]) && {
        optional: true,
        error: errors[key],
        hint: hint(names || unknown),
      }
    )
  }
  const dataset = $derived(fieldOf('datasets', datasets.value, t.datasetsHint))
  const storage = $derived(fieldOf('storages', storages.value, storageTexts.storagesHint))
</script>

<TextFields
  bind:form
  fields={{
    datasets: dataset && {
      ...dataset,
      label: t.datasets,
      rows: Math.max(2, form.datasets.split('\n').length),
    },
    storages: storage && { ...storage, label: storageTexts.storages },
  }}
/>
