<script lang="ts">
  import Play from '@lucide/svelte/icons/play'
  import type { BuiltinTemplate } from '../../../contract/kinds/template.ts'
  import { getConsole } from '../../app/context.ts'
  import { t as flows } from '../../messages/flows.ts'
  import { t } from '../../messages/templates.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import { icon } from './icon.ts'
  import RunDialog from './RunDialog.svelte'
  import TemplateDialog from './TemplateDialog.svelte'

  type Template = BuiltinTemplate & { version?: number }
  const { api, login } = getConsole()
  const builtin = new Reading(() => api.call('templates.builtin', {}))
  void builtin.refresh()
  let running = $state.raw<Template>()
  const columns = [
    { key: 'run', title: flows.run, cell: run, quiet: true },
    { key: 'parameters', title: t.parameters, cell: parameters, end: true, wideOnly: true },
  ]
</script>

{#snippet parameters(one: Template)}{one.parameters.length}{/snippet}
{#snippet run(one: Template)}
  {#if login.may('experiments.create')}
    <Button small icon={Play} label={t.runOne(one.id)} onclick={() => (running = one)}>{flows.run}</Button>
  {/if}
{/snippet}

<ResourcePage kind="template" {icon} texts={t} {columns}>
  {#snippet form(template, close)}<TemplateDialog id={template?.id} initial={template} {close} />{/snippet}
  {#if builtin.problem}<ProblemView problem={builtin.problem} />{/if}
  {#if builtin.value?.items.length}
    <div role="group" aria-label={t.builtin}>
      {#each builtin.value.items as one (one.id)}
        <Card title={one.name}>
          {#snippet aside()}{@render run(one)}{/snippet}
          <p>{one.description}</p>
        </Card>
      {/each}
    </div>
    <h2>{t.saved}</h2>
  {/if}
</ResourcePage>
{#if running}<RunDialog template={running} close={() => (running = undefined)} />{/if}

<style>
  div {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(18rem, 100%), 1fr));
    gap: var(--gap);
    margin-bottom: 1.5rem;
  }
  h2 {
    margin-bottom: 0.5rem;
  }
  p {
    color: var(--text-2);
  }
</style>
