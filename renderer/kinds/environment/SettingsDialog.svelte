<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/environments.ts'
  import { t as mirror } from '../../messages/mirror.ts'
  import { listFrom } from '../../pages/security/policy.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextFields from '../../ui/TextFields.svelte'

  const { close }: { close: () => void } = $props()
  const { api } = getConsole()
  const fields = {
    conda_mirror: { label: t.condaMirror, optional: true },
    pip_index: { label: t.pipIndex, optional: true },
    proxy: { label: t.proxy, optional: true },
    credentials: { label: t.credentials, optional: true, example: 'admin/netrc' },
    approved_images: { label: t.approved, hint: t.approvedHint, optional: true, example: 'python:*' },
    jupyterlab: { label: t.jupyterlab, optional: true, example: 'admin/jupyterlab' },
    vscode: { label: t.vscode, optional: true, example: 'admin/vscode' },
    tensorboard: { label: t.tensorboard, optional: true, example: 'admin/tensorboard' },
    session_url: { label: t.sessionUrl, optional: true, example: 'https://*.nb.example.org' },
  }
  let form = $state<Partial<Record<keyof typeof fields, string>>>()
  let offline = $state<boolean>()
  const reading = new Reading(async () => {
    const { offline: isOffline, ...now } = await api.call('environmentSettings.get', {})
    offline = isOffline ?? false
    form = { ...now, approved_images: now.approved_images?.join(', ') }
  })
  void reading.refresh()

  async function save(): Promise<undefined> {
    const given = Object.entries(form ?? {}).map(([key, value]) => [key, value?.trim() || undefined] as const)
    await api.call('environmentSettings.set', {
      body: { ...Object.fromEntries(given), offline, approved_images: listFrom(form?.approved_images ?? '') },
    })
  }
</script>

<FormDialog title={t.settings} {close} {save} lacking={!form}>
  {#if form}
    <label><input type="checkbox" bind:checked={offline} />{mirror.offlineSetting}</label>
    <TextFields bind:form {fields} />
  {:else if reading.problem}<ProblemView problem={reading.problem} />{/if}
</FormDialog>
