<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { formatDuration, parseDuration } from '../../../contract/grammar/duration.ts'
  import type { Compute } from '../../../contract/kinds/compute.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/computes.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { valueOf } from '../secret/value.ts'

  /** `compute` is the one to update, or undefined to add one. */
  const { compute, close }: { compute: Compute | undefined; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => compute)
  const builtIn = [
    {
      name: 'k8s',
      file: 'kubeconfig',
      required: ['namespace'],
      keys: ['context', 'default_image', 'helper_image', 'gpu_resource', 'image_pull_secret'],
    },
    {
      name: 'yarn',
      file: 'keytab',
      required: ['url', 'webhdfs'],
      keys: ['user', 'principal', 'service_principal', 'service_keytab', 'queue', 'allow_no_isolation'],
    },
  ] as const
  let form = $state({
    name: before?.name ?? '',
    submitter: before?.submitter ?? 'k8s',
    plugin: '',
    namespace: '',
    url: '',
    webhdfs: '',
    credentials: '',
    settings: Object.entries(before?.settings ?? {})
      .map((pair) => pair.join('='))
      .join('\n'),
    agent_urls: before?.agent_urls.join(' ') ?? '',
    start_deadline: formatDuration(before?.start_deadline ?? 900),
  })
  let files = $state<FileList>()
  const known = $derived(builtIn.find(({ name }) => name === form.submitter))
  const required = $derived(known && !before ? known.required : [])
  const kept = $derived(before && t.unchanged)
  const first = $derived({
    name: !before && { label: words.name, at: '/path/compute' },
    submitter: !before && {
      label: t.submitter,
      options: [
        ['k8s', 'Kubernetes'],
        ['yarn', 'YARN'],
        ['', t.plugin],
      ] as const,
    },
    plugin: !form.submitter && { label: t.plugin },
    ...Object.fromEntries(required.map((key) => [key, { label: t[key] }])),
  })
  const rest = $derived({
    credentials: !known && { label: t.credentials, rows: 2, optional: true, hint: kept ?? t.pairs },
    settings: {
      label: t.settings,
      rows: 3,
      optional: !before,
      hint: known ? t.keys(known.keys.join(', ')) : t.pairs,
    },
    agent_urls: { label: t.agentUrls, optional: true, hint: t.agentUrlsHint },
    start_deadline: { label: t.deadline },
  })

  function pairsOf(text: string) {
    const lines = (text.match(/\S.*/g) ?? []).map((line) => line.split(/=(.*)/))
    if (lines.some((parts) => parts.length < 2)) return undefined
    return Object.fromEntries(lines.map(([key = '', value = '']) => [key.trim(), value.trim()]))
  }

  async function save(): Promise<string | undefined> {
    const start_deadline = parseDuration(form.start_deadline)
    if (typeof start_deadline !== 'number') return t.badDeadline
    const settings = pairsOf(form.settings)
    const credentials = pairsOf(known ? '' : form.credentials)
    if (!settings || !credentials) return t.pairs
    for (const key of required) if (form[key]) settings[key] = form[key].trim()
    const file = files?.[0]
    if (known && file)
      credentials[known.file] = known.file === 'keytab' ? (await valueOf(file)).value : await file.text()
    const { id } = await api.call('computes.put', {
      params: { compute: form.name.trim() },
      body: {
        submitter: form.submitter || form.plugin.trim(),
        settings,
        credentials: Object.keys(credentials).length ? credentials : undefined,
        agent_urls: form.agent_urls.match(/[^\s,]+/g) ?? [],
        start_deadline,
      },
      headers: before ? {} : createOnly,
    })
    return void notices.good(common.saved(id))
  }
</script>

<FormDialog title={before ? common.editOne(before.id) : t.create} {close} {save} lacking={!form.name.trim()}>
  <TextFields bind:form fields={first} />
  {#if known}
    <Field label={t[known.file]} at="/credentials" optional={known.file === 'keytab'} hint={kept}>
      {#snippet children(control)}<input {...control} type="file" bind:files />{/snippet}
    </Field>
  {/if}
  <TextFields bind:form fields={rest} />
</FormDialog>
