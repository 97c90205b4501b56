<script lang="ts">
  import { untrack } from 'svelte'
  import { typeOf } from '../../../contract/flows/parameters.ts'
  import type { BuiltinTemplate, TemplateParameter } from '../../../contract/kinds/template.ts'
  import { ended } from '../../../contract/messages/format.ts'
  import { wordsOf } from '../../../contract/flows/placeholders.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t as flows } from '../../messages/flows.ts'
  import { t } from '../../messages/templates.ts'
  import { linesOf, runtimeFields, runtimeForm } from '../../pages/flows/form.ts'
  import RuntimeFields from '../../pages/flows/RuntimeFields.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import DialogCodeField from '../DialogCodeField.svelte'

  const { template, close }: { template: BuiltinTemplate & { version?: number }; close: () => void } =
    $props()
  const { api, router } = getConsole()
  const { id, version, description, parameters } = untrack(() => template)
  const defaultText = (one: TemplateParameter) => wordsOf(one.default).join('\n')
  let values = $state(Object.fromEntries(parameters.map((one) => [one.name, defaultText(one)])))
  let form = $state({ name: '', ...runtimeForm({}) })
  let code: DialogCodeField
  const fields = Object.fromEntries(parameters.map((one) => [one.name, fieldOf(one)]))

  function fieldOf(one: TemplateParameter) {
    const type = typeOf(one)
    const format = type === 'list' ? t.listHint : type === 'data' ? t.dataHint : undefined
    const choices = type === 'boolean' ? [true, false] : type === 'list' ? undefined : one.choices
    return {
      label: one.name,
      at: `/parameters/${one.name}`,
      hint: [one.description && ended(one.description), !one.description?.includes('://') && format]
        .filter(Boolean)
        .join(' '),
      optional: !one.required && one.default === undefined,
      example: defaultText(one),
      rows: format || defaultText(one).includes('\n') ? 2 : undefined,
      options:
        choices && [...new Set([defaultText(one), ...wordsOf(choices)])].map((key) => [key, key] as const),
    }
  }

  /** The server converts text to the parameter's type, and uses the default for undefined. */
  function valueOf(one: TemplateParameter) {
    const text = values[one.name] ?? ''
    const type = typeOf(one)
    if (text === defaultText(one)) return undefined
    if (type !== 'list' && type !== 'data') return text || undefined
    const lines = linesOf(text)
    // A single line may be a list in JSON.
    return lines.length > 1 ? lines : (lines[0] ?? (type === 'list' ? [] : undefined))
  }

  async function save(): Promise<undefined> {
    const created = await api.call('experiments.create', {
      body: {
        template: version ? `${id}@${version}` : id,
        parameters: Object.fromEntries(parameters.map((one) => [one.name, valueOf(one)])),
        name: form.name.trim() || undefined,
        code: await code.resolve(),
        ...runtimeFields(form),
      },
    })
    router.go(href('experiment', { id: created.id }))
  }
</script>

<FormDialog title={t.runOne(id)} verb={flows.run} {close} {save} isEditor>
  {#if description}<p>{description}</p>{/if}
  <div class="field-grid"><TextFields bind:form={values} {fields} /></div>
  <h3>{t.overrides}</h3>
  <div class="field-grid">
    <TextFields bind:form fields={{ name: { label: t.experimentName, optional: true } }} />
    <RuntimeFields bind:form />
  </div>
  <details>
    <summary>{t.ownCode}</summary>
    <div class="stack" style:margin-top="0.75rem">
      <DialogCodeField label={flows.code} bind:this={code} />
    </div>
  </details>
</FormDialog>

<style>
  h3 {
    padding-top: 0.875rem;
    border-top: 1px solid var(--line);
    color: var(--text);
  }
</style>
