<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import type { Dataset } from '../../../contract/kinds/dataset.ts'
  import { getConsole } from '../../app/context.ts'
  import { datasetHref } from '../../app/routes.ts'
  import { t } from '../../messages/datasets.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import Choice from '../../ui/Choice.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import UploadField from '../UploadField.svelte'

  interface Props {
    /** The dataset to update, or undefined to create one. */
    dataset: Dataset | undefined
    /** Whether the user chooses new data. Otherwise only the tags and the description change. */
    withData: boolean
    close: () => void
  }
  const { dataset, withData, close }: Props = $props()
  const { api, notices, router } = getConsole()
  const before = untrack(() => dataset)
  const options = [
    { key: 'upload', title: t.upload },
    { key: 'path', title: t.path },
    { key: 'url', title: t.url },
    { key: 'outputs', title: words.experiment },
  ] as const
  const initial = before?.source
    ? 'outputs'
    : !before?.url
      ? 'upload'
      : before.url[0] === '/'
        ? 'path'
        : 'url'
  let from = $state<(typeof options)[number]['key']>(initial)
  let form = $state({
    name: before?.id ?? '',
    path: '',
    url: '',
    storage: '',
    outputs: '',
    team: '',
    tags: before?.tags.join(', ') ?? '',
    description: before?.description ?? '',
  })
  let files = $state<UploadField>()
  const sourceFields = {
    path: { path: { label: t.path, at: '/url', hint: t.pathHint, example: '/data/imagenet' } },
    url: {
      url: { label: t.url, hint: t.urlHint, example: 's3://logs/clicks' },
      storage: { label: t.storage, hint: t.storageHint, optional: true },
    },
    outputs: { outputs: { label: t.outputs, at: '/from', hint: t.outputsHint, example: 'prepare/clean' } },
  }
  const fields = {
    tags: { label: t.tags, hint: t.tagsHint, optional: true },
    team: !before && { label: words.team, hint: common.teamHint, optional: true },
    description: { label: common.description, optional: true },
  }
  const title = $derived(before ? (withData ? t.newVersionOf : common.editOne)(before.id) : t.create)
  const lacking = $derived(!form.name.trim() || (withData && from !== 'upload' && !form[from].trim()))

  /** Resolves to undefined if no files are chosen. */
  async function location() {
    if (from === 'path') return { url: form.path.trim() }
    if (from === 'url') return { url: form.url.trim(), storage: form.storage.trim() || undefined }
    const [experiment = '', path] = form.outputs
      .trim()
      .replace(/\/$/, '')
      .split(/\/(.*)/)
    if (from === 'outputs') return { from: { experiment, path } }
    const upload = await files?.upload()
    return upload ? { upload } : undefined
  }

  async function save(): Promise<string | undefined> {
    const data = withData ? await location() : {}
    if (!data) return t.chooseFiles
    const tags = form.tags.split(/[,，]/).flatMap((tag) => tag.trim() || [])
    const { id, version } = await api.call('datasets.put', {
      params: { dataset: form.name.trim() },
      body: { ...data, tags, team: form.team.trim() || undefined, description: form.description },
      headers: before ? {} : createOnly,
    })
    notices.good(common.saved(`${id}@${version}`))
    return void (withData && router.go(datasetHref(id)))
  }
</script>

<FormDialog {title} {close} {save} {lacking}>
  <TextFields bind:form fields={{ name: !before && { label: words.name, at: '/path/dataset' } }} />
  {#if withData}
    {#if before}<p>{t.replacesAll}</p>{/if}
    <div><Choice label={t.source} {options} current={from} select={(key) => (from = key)} /></div>
    {#if from === 'upload'}<UploadField label={t.files} bind:this={files} />
    {:else}<TextFields bind:form fields={sourceFields[from]} />{/if}
  {/if}
  <TextFields bind:form {fields} />
</FormDialog>
