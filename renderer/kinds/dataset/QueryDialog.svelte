<script lang="ts">
  import { untrack } from 'svelte'
  import { datasetName } from '../../../contract/kinds/dataset.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/datasets.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'

  /** Submits an SQL query over either a dataset or a PostgreSQL storage. */
  const { dataset, storage, close }: { dataset?: string; storage?: string; close: () => void } = $props()
  const { api, router } = getConsole()
  const table = untrack(() => (dataset ? `"${datasetName(dataset)}"` : 'information_schema.tables'))
  let form = $state({ query: ['SELECT *', `FROM ${table}`, 'LIMIT 100'].join('\n') })

  async function save(): Promise<undefined> {
    const data = dataset ? { datasets: [dataset] } : { storages: [storage ?? ''] }
    const { id } = await api.call('experiments.create', {
      body: { name: 'query', type: 'sql', query: form.query, ...data },
    })
    router.go(href('experiment', { id }))
  }
</script>

<FormDialog
  title={t.queryOne(dataset ?? storage ?? '')}
  verb={t.runQuery}
  {close}
  {save}
  lacking={!form.query.trim()}
  isEditor
>
  <TextFields bind:form fields={{ query: { label: t.sql, hint: t.sqlHint, rows: 8 } }} />
</FormDialog>
