<script lang="ts">
  import { untrack } from 'svelte'
  import { editors } from '../../../contract/notebooks/editors.ts'
  import { sessionSizes } from '../../../contract/notebooks/session.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/notebooks.ts'
  import { words } from '../../messages/words.ts'
  import { bytes } from '../../ui/format.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import ClusterField from '../compute/ClusterField.svelte'
  import DataFields from '../DataFields.svelte'
  import DialogCodeField from '../DialogCodeField.svelte'
  import CallEndpointsField from '../endpoint/CallEndpointsField.svelte'
  import EnvironmentField from '../environment/EnvironmentField.svelte'
  import KernelFields from '../environment/KernelFields.svelte'
  import { sessionRecords } from './session-records.ts'
  import TeamField from '../TeamField.svelte'

  import { formatDuration } from '../../../contract/grammar/duration.ts'
  import MoreOptions from '../../ui/MoreOptions.svelte'
  import GpuField from '../GpuField.svelte'
  import GpuModelField from '../GpuModelField.svelte'
  import ImageField from '../ImageField.svelte'
  import { openSession } from './open.ts'
  import { blankSession, carriedSettings, sessionBody, type SessionForm } from './session-form.ts'
  import { inFormWords } from '../../ui/without-commands.ts'
  import Button from '../../ui/Button.svelte'
  import { settings } from '../../../contract/cluster/config.ts'
  import { Reading } from '../../ui/read.svelte.ts'

  /** `initial` has the values of an earlier start. */
  const { name, initial, close }: { name: string; initial?: SessionForm; close: () => void } = $props()
  const shell = getConsole()
  let form = $state(untrack(() => initial ?? blankSession(name)))
  let codeField = $state<DialogCodeField>()
  const sizes = Object.entries(sessionSizes).map(
    ([size, { cpu, memory }]) => [size, `${size}: ${t.sizeOf(cpu, bytes(memory), 0)}`] as const,
  )
  const config = new Reading(() => shell.api.call('config.get', {}))
  void config.refresh()
  const idleLimit = $derived(
    settings['session-idle-limit'].schema.safeParse(
      config.value?.items.find(({ name }) => name === 'session-idle-limit')?.value,
    ).data ?? Infinity,
  )
  const idleTimes = $derived(
    [
      ...new Set([
        ...[1800, 4 * 3600, 12 * 3600, 86_400].filter((time) => time <= idleLimit),
        Number(initial?.idle),
      ]),
    ].filter(Boolean),
  )
  const carried = $derived(carriedSettings(form).join(', '))
  const dropCarried = () =>
    Object.assign(form, { carried: { code: form.carried.code }, gpuMemory: '', beside: {} })

  const basics = {
    editor: {
      label: t.editor,
      options: Object.entries(editors).map(([id, { title }]) => [id, title] as const),
    },
    name: { label: words.name },
    size: {
      label: words.size,
      hint: t.sizeHint,
      options: [['default', t.defaultSize] as const, ...sizes, ['custom', t.custom] as const],
    },
  }
  const custom = $derived({
    cpu: form.size === 'custom' && { label: words.cpu, at: '/resources/cpu', example: '2' },
    memory: form.size === 'custom' && { label: words.memory, at: '/resources/memory', example: '8Gi' },
  })
  const more = $derived({
    idle: {
      label: t.idleTimeout,
      at: '/idle_seconds',
      options: [
        ['', t.defaultSize] as const,
        ...idleTimes.map((time) => [String(time), formatDuration(time)] as const),
      ],
    },
    shared: { label: t.access, options: Object.entries({ '': t.private, yes: t.shared }) },
    reuse: { label: t.emptyFields, options: Object.entries({ yes: t.reuse, '': t.noReuse }), isSet: false },
  })

  async function save(): Promise<undefined> {
    const body = sessionBody(form)
    const code = await codeField?.resolve(body.storages, (folder) => sessionRecords(folder, body.shared))
    const { id, reused = {} } = await shell.api.call('sessions.create', {
      body: { ...body, code: code ?? body.code },
    })
    if (Object.keys(reused).length) shell.notices.good(t.carried(Object.keys(reused).join(', ')))
    shell.router.go(href('notebooks'))
    // The new tab reloads by itself until the editor is ready.
    void openSession(shell, id)
  }
</script>

<FormDialog title={t.start} verb={t.start} {close} {save} reword={inFormWords} lacking={!form.name.trim()}>
  <div class="form-grid">
    <GpuField isRemote={!['', 'local'].includes(form.cluster)} bind:value={form.gpus} />
    <TextFields bind:form fields={{ ...basics, ...custom }} />
    <ImageField disabled={!!form.environment} bind:value={form.image} />
    <EnvironmentField bind:value={form.environment} />
  </div>
  {#if carried}<p>{t.carried(carried)} <Button small onclick={dropCarried}>{words.remove}</Button></p>{/if}
  <MoreOptions>
    <DialogCodeField label={t.code} bind:this={codeField} />
    <GpuModelField bind:value={form.gpuModel} />
    <TextFields bind:form fields={more} />
    <ClusterField bind:value={form.cluster} />
    <TeamField bind:value={form.team} />
    <CallEndpointsField bind:value={form.calls} />
    <DataFields bind:form />
    <KernelFields bind:form />
  </MoreOptions>
</FormDialog>
