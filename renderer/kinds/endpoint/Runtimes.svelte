<script lang="ts">
  import type { ServingRuntime, ServingRuntimeInput } from '../../../contract/serving/runtimes.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/endpoints.ts'
  import { t as models } from '../../messages/models.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import { unknown } from '../../ui/format.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Table from '../../ui/Table.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { parseJson } from './form.ts'

  const { api, login } = getConsole()
  const reading = new Reading(() => api.call('servingRuntimes.list', {}))
  void reading.refresh()
  let form = $state<{ name: string; json: string; edited: string }>()
  const replaced = $derived(
    reading.value?.items.find(({ name }) => name === form?.name.trim() && name !== form.edited),
  )
  const body = $derived(form && (parseJson(form.json) as ServingRuntimeInput | undefined))
  const columns = [
    { key: 'name', title: words.name, cell },
    { key: 'formats', title: t.formats, cell },
    { key: 'image', title: models.image, cell, grow: true },
    { key: 'actions', title: words.actions, cell, quiet: true, end: true },
  ]
  const fields = $derived({
    name: {
      label: words.name,
      at: '/path/runtime',
      hint: replaced ? words.replaces(replaced.name) : t.runtimeNameHint,
    },
    json: { label: t.settings, error: body ? undefined : t.invalidJson, rows: 16 },
  })
  const edit = ({ name, origin: _, ...rest }: ServingRuntime) =>
    (form = { name, edited: name, json: JSON.stringify(rest, null, 2) })

  async function save(): Promise<undefined> {
    await api.call('servingRuntimes.put', { params: { runtime: form!.name.trim() }, body: body! })
    await reading.refresh()
  }
</script>

{#snippet cell(one: ServingRuntime, key: string)}
  {#if key === 'name'}<span title={one.description}>{one.name}</span>
  {:else if key === 'formats'}{one.formats.join(', ') || unknown}
  {:else if key === 'image'}<code>{one.environment ?? one.image ?? unknown}</code>
  {:else if login.may('servingRuntimes.put')}
    <Button small label={common.editOne(one.name)} onclick={() => edit(one)}>{words.edit}</Button>
  {/if}
{/snippet}

<div style:margin-top="var(--gap)">
  <Card title={t.runtimes} flush>
    <Table label={t.runtimes} rows={reading.value?.items ?? []} {columns} key={(one) => one.name} />
  </Card>
</div>
{#if form}
  <FormDialog title={t.editRuntime} {save} close={() => (form = undefined)} lacking={!body || !form.name}>
    <TextFields bind:form {fields} />
  </FormDialog>
{/if}
