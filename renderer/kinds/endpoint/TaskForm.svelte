<script lang="ts">
  import { untrack } from 'svelte'
  import { inputsOf, type ModelInput, modelRequest, sampleInput } from '../../../contract/serving/requests.ts'
  import { errorMessageIn } from '../../../contract/serving/results.ts'
  import { type ModelTask, modelTasks } from '../../../contract/serving/tasks.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/endpoints.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Field from '../../ui/Field.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { EndpointCall } from './call.svelte.ts'
  import ImagePreview from './ImagePreview.svelte'
  import TaskResult from './TaskResult.svelte'

  /** In base64, such a file still fits the gateway's limit. */
  const maxFileBytes = 40 * 1024 ** 2

  /** The form for a model's task. Create a new one if the task changes. */
  const props: { id: string; task: ModelTask } = $props()
  const { id, task } = untrack(() => ({ ...props }))
  const call = new EndpointCall(getConsole().api)
  const needed = inputsOf(task)
  const sample = sampleInput(task)
  const kind = modelTasks[task].input
  const isQuestion = task === 'question-answering'
  let form = $state({
    text: sample.text ?? '',
    documents: sample.documents?.join('\n') ?? '',
    labels: sample.labels?.join(', ') ?? '',
  })
  let file = $state.raw<File>()
  let sent = $state.raw<ModelInput>()
  const fields = {
    text: kind === 'text' && {
      label: isQuestion ? t.question : task === 'reranking' ? t.query : t.text,
      ...(task === 'fill-mask' && { hint: t.maskHint }),
      ...(!needed.includes('documents') && { rows: 3, class: '' }),
    },
    documents: needed.includes('documents') && {
      ...(isQuestion ? { label: t.context } : { label: t.documents, hint: t.documentsHint }),
      rows: 5,
      class: '',
    },
    labels: needed.includes('labels') && { label: t.labels, hint: t.labelsHint },
  }
  const items = (text: string, separator: RegExp) => text.split(separator).flatMap((one) => one.trim() || [])
  const input = $derived({
    text: form.text,
    documents: items(form.documents, /\n/),
    labels: items(form.labels, /[,，]/),
    file,
  })
  const fileError = $derived(file && file.size > maxFileBytes ? t.fileTooLarge : undefined)
  const isComplete = $derived(
    needed.every((name) => (name === 'file' ? file && !fileError : input[name].length)),
  )

  async function send(event: SubmitEvent) {
    event.preventDefault()
    if (call.running || !isComplete) return
    const given = input
    sent = undefined
    await call.upload(id, await modelRequest(task, id, given))
    sent = given
  }
</script>

<div class="stack">
  <Card>
    <form class="stack" onsubmit={(event) => void send(event)}>
      {#if kind !== 'text'}
        <Field label={kind === 'image' ? t.imageFile : t.audioFile} error={fileError}>
          {#snippet children(control)}
            <input
              {...control}
              type="file"
              accept="{kind}/*"
              onchange={(event) => (file = event.currentTarget.files?.[0])}
            />
          {/snippet}
        </Field>
        {#if kind === 'image' && file && !fileError}<ImagePreview {file} />{/if}
      {/if}
      <TextFields bind:form {fields} />
      <div class="toolbar">
        <Button kind="primary" type="submit" busy={call.running} disabled={!isComplete}>{t.send}</Button>
        {#if call.running}<Button onclick={call.stop}>{t.stop}</Button>{/if}
        <span role="status">{call.running && !call.status ? t.waiting : ''}</span>
      </div>
    </form>
  </Card>
  {#if call.problem}<ProblemView problem={call.problem} />
  {:else if sent && call.status && call.status >= 400}
    <ProblemView
      problem={{ message: t.response(call.status), hint: errorMessageIn(call.text).slice(0, 1000) }}
    />
  {:else if sent && call.status}<TaskResult text={call.text} input={sent} />{/if}
</div>
