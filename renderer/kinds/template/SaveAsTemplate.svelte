<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { type Document, omitFields } from '../../../contract/flows/document.ts'
  import { escapePlaceholders } from '../../../contract/flows/placeholders.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/templates.ts'
  import Button from '../../ui/Button.svelte'
  import { icon } from './icon.ts'
  import TemplateDialog from './TemplateDialog.svelte'

  const { experiment }: { experiment: Experiment } = $props()
  const { api, login, notices } = getConsole()
  let initial = $state.raw<Document>()

  async function open() {
    try {
      const document = await api.call('experiments.document', { params: { experiment: experiment.id } })
      initial = {
        description: '',
        parameters: [],
        experiment: escapePlaceholders(omitFields(document, ['interactive'])),
      }
    } catch (error) {
      notices.bad(t.notLoaded, error)
    }
  }
</script>

{#if login.may('templates.put')}<Button {icon} onclick={() => void open()}>{t.saveAs}</Button>{/if}
{#if initial}<TemplateDialog {initial} close={() => (initial = undefined)} />{/if}
