<script lang="ts">
  import { untrack } from 'svelte'
  import type { FieldError } from '../../../contract/api/problem-schema.ts'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { type Document, pickFields } from '../../../contract/flows/document.ts'
  import { formatYaml } from '../../../contract/grammar/yaml-spelling.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t as common } from '../../messages/resources.ts'
  import { t } from '../../messages/templates.ts'
  import { words } from '../../messages/words.ts'
  import { readSpec } from '../../pages/experiments/spec-text.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import RichText from '../../ui/RichText.svelte'
  import TextFields from '../../ui/TextFields.svelte'

  const example = {
    description: '',
    parameters: [{ name: 'lr', type: 'number', default: 0.001 }],
    experiment: { environment: { image: 'python:3.12' }, command: 'echo {{lr}}' },
  }
  /** `id` is the template to edit, or undefined to create one. */
  const { id, initial = example, close }: { id?: string; initial?: Document; close: () => void } = $props()
  const { api, notices, router } = getConsole()
  const editable = untrack(() => pickFields(initial, ['description', 'author', 'parameters', 'experiment']))
  let form = $state({ name: untrack(() => id ?? '') })
  let text = $state(formatYaml(editable, { lineWidth: 0 }))
  let refused = $derived<readonly FieldError[] | undefined>(void text)
  const { input, faults } = $derived(readSpec(text, () => refused ?? []))

  async function save(): Promise<string | undefined> {
    if (input === undefined) return faults[0]?.message
    try {
      const saved = await api.call('templates.put', {
        params: { template: form.name.trim() },
        body: input as Document,
        headers: id ? {} : createOnly,
      })
      notices.good(common.saved(saved.id))
      return void router.go(href('templates'), location.pathname === href('templates'))
    } catch (error) {
      refused = problemFrom(error).errors?.filter(({ pointer }) => !pointer.startsWith('/path'))
      throw error
    }
  }
</script>

<FormDialog title={id ? common.editOne(id) : t.create} {close} {save} lacking={!form.name.trim()} isEditor>
  {#if !id}<TextFields bind:form fields={{ name: { label: words.name, at: '/path/template' } }} />{/if}
  {#await import('../../ui/yaml/YamlEditor.svelte') then { default: YamlEditor }}
    <YamlEditor {text} label="YAML" {faults} help={undefined} change={(to) => (text = to)} />
  {/await}
  <p><RichText text={t.yamlHint} /></p>
</FormDialog>
