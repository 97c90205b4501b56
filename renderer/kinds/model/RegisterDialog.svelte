<script lang="ts">
  import { onDestroy, untrack } from 'svelte'
  import { type HubProgress, hubSourceOf } from '../../../contract/serving/hub.ts'
  import { getConsole } from '../../app/context.ts'
  import { modelHref } from '../../app/routes.ts'
  import { t } from '../../messages/models.ts'
  import { words } from '../../messages/words.ts'
  import Choice from '../../ui/Choice.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import UploadField from '../UploadField.svelte'
  import { importFromHub } from './hub-import.ts'
  import ImportProgress from './ImportProgress.svelte'

  interface Props {
    /** `model` and `outputs` (EXPERIMENT[/PATH]) are the initial values. */
    model?: string
    outputs?: string
    /** The files of a run or of a logged model. If set, the user cannot choose another source. */
    logged?: { run: string; path: string | undefined }
    close: () => void
  }
  const { close, logged, ...given }: Props = $props()
  const { api, notices, router } = getConsole()
  let form = $state(untrack(() => ({ model: '', outputs: '', url: '', source: '', token: '', ...given })))
  const options = [
    { key: 'outputs', title: words.experiment },
    { key: 'upload', title: t.upload },
    { key: 'url', title: t.hostPath },
    { key: 'source', title: t.hub },
  ] as const
  const fields = {
    outputs: { outputs: { label: t.outputs, at: '/from', hint: t.outputsHint, example: 'run/model.pt' } },
    url: { url: { label: t.path, at: '/from', hint: t.hostPathHint, example: '/data/models/qwen.gguf' } },
    source: {
      source: { label: t.repository, example: 'org/repo' },
      token: { label: t.token, hint: t.tokenHint, optional: true, type: 'password' },
    },
  } as const
  let from = $state<(typeof options)[number]['key']>('outputs')
  let files = $state<UploadField>()
  let progress = $state.raw<HubProgress>()
  const lacking = $derived(!form.model.trim() || (!logged && from !== 'upload' && !form[from].trim()))
  const closed = new AbortController()
  onDestroy(() => closed.abort())

  async function register(params: { model: string }) {
    if (logged) return api.call('models.register', { params, body: { from: logged } })
    if (from === 'url')
      return api.call('models.register', { params, body: { from: { url: form.url.trim() } } })
    if (from === 'source') {
      const body = {
        source: hubSourceOf(form.source) ?? form.source.trim(),
        token: form.token.trim() || undefined,
      }
      return importFromHub(api, params.model, body, {
        signal: closed.signal,
        onProgress: (now) => (progress = now),
      })
    }
    const [experiment = '', path] = form.outputs.trim().split(/\/(.*)/)
    const upload = await files?.upload()
    if (from === 'upload' && !upload) return undefined
    const body = { from: upload ? { upload } : { experiment, path: path || undefined } }
    return api.call('models.register', { params, body })
  }

  async function save(): Promise<string | undefined> {
    if (from === 'url' && !/^\s*(\/|nfs:)/.test(form.url)) return t.notAbsolute
    const added = await register({ model: form.model.trim() }).finally(() => (progress = undefined))
    if (!added) return t.noFiles
    notices.good(t.registered(`${added.model}@${added.version}`))
    return void router.go(modelHref(added.model))
  }
</script>

<FormDialog title={t.create} verb={t.create} {close} {save} {lacking}>
  <TextFields bind:form fields={{ model: { label: words.name, at: '/path/model', hint: t.nameHint } }} />
  {#if !logged}
    <div><Choice label={t.source} {options} current={from} select={(key) => (from = key)} /></div>
    {#if from === 'upload'}<UploadField label={t.files} bind:this={files} />
    {:else}<TextFields bind:form fields={fields[from]} />{/if}
  {/if}
  <ImportProgress {progress} />
</FormDialog>
