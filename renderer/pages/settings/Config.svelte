<script lang="ts">
  import { type SettingName, settingNames, settings } from '../../../contract/cluster/config.ts'
  import { getConsole } from '../../app/context.ts'
  import { language } from '../../messages/language.ts'
  import { t } from '../../messages/settings.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import Loading from '../../ui/Loading.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Table from '../../ui/Table.svelte'
  import TextField from '../../ui/TextField.svelte'

  const { api, login } = getConsole()
  const reading = new Reading(() => api.call('config.get', {}))
  void reading.refresh()
  const stored = (name: SettingName) => reading.value?.items.find((one) => one.name === name)
  const textOf = (name: SettingName) => settings[name].text[language === 'en' ? 0 : 1]
  const columns = [
    { key: 'name', title: words.name, cell },
    { key: 'value', title: t.value, cell },
    { key: 'edit', title: words.edit, cell, end: true, quiet: true },
  ]
  let edited = $state<SettingName>()
  let value = $derived(edited ? (stored(edited)?.value ?? '') : '')

  async function save(setting: SettingName): Promise<undefined> {
    await api.call('config.set', { params: { setting }, body: { value: value.trim() || null } })
    await reading.refresh()
  }
</script>

{#snippet cell(name: SettingName, key: string)}
  {#if key === 'name'}<strong>{name}</strong>
    <p class="muted" style:white-space="normal">{textOf(name)}</p>
  {:else if key === 'value'}<code>{stored(name)?.value}</code>
  {:else if login.may('config.set')}
    <Button small label={t.editSetting(name)} onclick={() => (edited = name)}>{words.edit}</Button>
  {/if}
{/snippet}

<Card flush>
  {#if reading.value}<Table label={t.config} rows={settingNames.filter(stored)} {columns} key={String} />
  {:else}<Loading problem={reading.problem} />{/if}
</Card>
{#if edited}
  {const name = $derived(edited)}
  <FormDialog title={t.editSetting(name)} save={() => save(name)} close={() => (edited = undefined)}>
    <p>{textOf(name)}</p>
    <TextField label={t.value} hint={t.defaultHint(stored(name)?.default ?? '')} at="/value" bind:value />
  </FormDialog>
{/if}
