<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { type Storage, storageUrlExamples } from '../../../contract/kinds/storage.ts'
  import { getConsole } from '../../app/context.ts'
  import { t as common } from '../../messages/resources.ts'
  import { t, typeNames } from '../../messages/storages.ts'
  import { words } from '../../messages/words.ts'
  import { listFrom } from '../../pages/security/policy.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'

  /** `storage` is the one to update, or undefined to create one. */
  const { storage, close }: { storage: Storage | undefined; close: () => void } = $props()
  const { api, login, notices } = getConsole()
  const before = untrack(() => storage)
  let form = $state({
    name: before?.id ?? '',
    type: before?.type ?? 's3',
    url: before?.url ?? '',
    region: before?.region ?? '',
    buckets: before?.buckets?.join(', ') ?? '',
    filesystem: before?.filesystem ?? '',
    ca: before?.ca ?? '',
    team: '',
    description: before?.description ?? '',
  })
  const { type } = $derived(form)
  const optional = true
  const fields = $derived({
    name: !before && { label: words.name, at: '/path/storage' },
    type: !before && { label: t.type, options: Object.entries(typeNames) },
    url: {
      ...(type === 'nfs'
        ? { label: t.path, hint: t.pathHint }
        : { label: t.url, hint: before && t.urlChanged }),
      example: storageUrlExamples[type],
    },
    region: type === 's3' && { label: t.region, optional, example: 'us-east-1' },
    buckets: (type === 's3' || type === 'azure') && {
      label: type === 's3' ? t.buckets : t.containers,
      hint: t.bucketsHint,
      optional,
    },
    filesystem: type === 'hdfs' && {
      label: t.filesystem,
      hint: t.filesystemHint,
      optional,
      example: 'hdfs://namenode:8020',
    },
    ca: type !== 'nfs' && { label: t.ca, hint: t.caHint, optional, rows: 2 },
    team: !before && {
      label: words.team,
      hint: common.teamHint,
      optional,
      suggestions: login.me?.teams?.map(({ team }) => team) ?? [],
    },
    description: { label: common.description, optional },
  })

  async function save(): Promise<undefined> {
    // A field that was filled in for another type is hidden now, and the API would refuse it.
    const shown = (key: keyof typeof fields) => (fields[key] && form[key].trim()) || undefined
    const { id } = await api.call('storages.put', {
      params: { storage: form.name.trim() },
      body: {
        type,
        url: form.url.trim(),
        region: shown('region'),
        buckets: shown('buckets') ? listFrom(form.buckets) : undefined,
        filesystem: shown('filesystem'),
        ca: shown('ca'),
        team: shown('team'),
        description: form.description,
      },
      headers: before ? {} : createOnly,
    })
    notices.good(common.saved(id))
  }
</script>

<FormDialog
  title={before ? common.editOne(before.id) : t.create}
  {close}
  {save}
  lacking={!form.name.trim() || !form.url.trim()}
>
  <TextFields bind:form {fields} />
</FormDialog>
