<script lang="ts">
  import { untrack } from 'svelte'
  import { formOf } from '../../../contract/flows/document.ts'
  import { isAction } from '../../../contract/flows/pipeline.ts'
  import { t } from '../../messages/flows.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { patched } from '../experiments/spec-text.ts'
  import { commandOf, linesOf, listOf, runtimeFields, runtimeForm, textOf } from './form.ts'
  import { addStep, type DraftStep, readPipeline, removeStep } from './pipeline-text.ts'
  import RuntimeFields from './RuntimeFields.svelte'

  /** Edits a step in the YAML `text`, or adds one. */
  let { text = $bindable(), step, close }: { text: string; step?: DraftStep; close: () => void } = $props()
  const given = untrack(() => step?.fields ?? {})
  const others = readPipeline(untrack(() => text)).steps.flatMap(({ name }) =>
    name === given.name ? [] : name,
  )
  let form = $state({
    name: textOf(given.name),
    type: textOf(given.type) || 'script',
    command: commandOf(given),
    outputs: listOf(given.outputs).join('\n'),
    from: textOf(given.from),
    model: textOf(given.model),
    endpoint: textOf(given.endpoint),
    ...runtimeForm(given),
  })
  let needs = $state(listOf(given.needs))
  const isTaken = $derived(others.includes(form.name.trim()))
  const types = (['script', 'register', 'deploy'] as const).map((key) => [key, t[key]] as const)
  const fields = $derived({
    name: !step && { label: words.name, error: isTaken ? t.nameTaken : undefined },
    type: !step && { label: t.type, options: types },
    command: !isAction(form.type) &&
      formOf(given) !== 'pipeline' && { label: t.command, hint: t.commandHint, rows: 3 },
    outputs: !isAction(form.type) && { label: t.outputs, hint: t.outputsHint, rows: 1, optional: true },
    from: form.type === 'register' && { label: t.modelFiles, hint: t.modelFilesHint },
    model: form.type === 'register' && { label: t.model },
    endpoint: form.type === 'deploy' && { label: t.endpoint },
  })
  const before = toFields()

  function toFields() {
    const { name, type, command, outputs, from, model, endpoint } = form
    const base = { name: name.trim(), needs: needs.length ? [...needs] : undefined }
    if (type === 'register') return { ...base, type, from, model }
    if (type === 'deploy') return { ...base, type, endpoint }
    return {
      ...base,
      ['parameter' in given ? 'parameter' : 'command']: command || undefined,
      outputs: outputs.trim() ? linesOf(outputs) : undefined,
      ...runtimeFields(form),
    }
  }

  async function save(): Promise<undefined> {
    text = step ? patched(text, before, toFields(), step.path) : addStep(text, toFields())
  }

  function remove() {
    text = removeStep(text, step!)
    close()
  }
</script>

<FormDialog
  title={step ? common.editOne(step.name) : t.addStep}
  {close}
  {save}
  lacking={isTaken || !form.name.trim()}
>
  <TextFields bind:form {fields} />
  {#if others.length}
    <div class="toolbar" role="group" aria-label={t.needs}>
      <span style:width="100%" style:font-weight="500">{t.needs}</span>
      {#each others as name (name)}<label style:margin-inline-end="0.75rem">
          <input
            type="checkbox"
            bind:checked={
              () => needs.includes(name),
              (on) => (needs = others.filter((one) => (one === name ? on : needs.includes(one))))
            }
          />{name}
        </label>{/each}
    </div>
  {/if}
  {#if !isAction(form.type)}<RuntimeFields bind:form />{/if}
  {#snippet more()}{#if step}<Button kind="danger" onclick={remove}>{words.remove}</Button>{/if}{/snippet}
</FormDialog>
