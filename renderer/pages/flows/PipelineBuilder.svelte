<script lang="ts">
  import Play from '@lucide/svelte/icons/play'
  import Plus from '@lucide/svelte/icons/plus'
  import Workflow from '@lucide/svelte/icons/workflow'
  import { onMount } from 'svelte'
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import DialogCodeField from '../../kinds/DialogCodeField.svelte'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/flows.ts'
  import { t as editor } from '../../messages/new-experiment.ts'
  import { words } from '../../messages/words.ts'
  import { Drafts } from '../../state/drafts.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { errorsOf, patched, readSpec } from '../experiments/spec-text.ts'
  import { commandOf, runtimeFields, runtimeForm, textOf } from './form.ts'
  import { type DraftStep, readPipeline, setLink } from './pipeline-text.ts'
  import RuntimeFields from './RuntimeFields.svelte'
  import StepDialog from './StepDialog.svelte'

  const { api, router, login } = getConsole()
  const retry = router.query('retry')
  const from = retry || router.query('from')
  const drafts = new Drafts(login.user ?? '', `pipeline:${from}`)
  const blank = patched('', {}, { name: 'pipeline', type: 'pipeline' })
  /** The graph and the forms are views of this YAML. */
  let text = $state(drafts.read() ?? blank)
  let problem = $derived<ProblemError | undefined>(void text)
  let editing = $state.raw<{ step?: DraftStep }>()
  let busy = $state(false)
  let code: DialogCodeField
  const { document, root, steps, isReadable } = $derived(readPipeline(text))
  const { faults } = $derived(
    readSpec(text, (input) => problem?.errors ?? (document.steps ? errorsOf(input) : [])),
  )

  const settings = $derived({ name: textOf(document.name), ...runtimeForm(document) })
  const fieldsOf = (values: typeof settings) => ({ name: values.name, ...runtimeFields(values) })
  let form = $derived(
    new Proxy(settings, {
      set(before, key, value: string) {
        text = patched(text, fieldsOf(before), fieldsOf({ ...before, [key]: value }), root)
        return true
      },
    }),
  )

  $effect(() => (text === blank ? drafts.forget() : drafts.keep(text)))
  onMount(() => void (from && text === blank && attempt(load)))

  async function load() {
    text = patched('', {}, await api.call('experiments.document', { params: { experiment: from } }))
  }

  async function submit() {
    const chosen = await code.resolve()
    const pipeline = { ...document, ...(chosen && { code: chosen }) }
    const body = root.length ? { experiment: pipeline } : pipeline
    const { id } = retry
      ? await api.call('experiments.retry', { params: { experiment: retry }, body: { document: body } })
      : await api.call('experiments.create', { body })
    drafts.forget()
    router.go(href('experiment', { id }))
  }

  async function attempt(work: () => Promise<void>) {
    busy = true
    problem = await work().then(() => undefined, problemFrom)
    busy = false
  }
</script>

{#snippet detail({ fields }: DraftStep)}<code>
    {commandOf(fields) || textOf(fields.template ?? fields.type)}
  </code>{/snippet}

<PageHead
  title={retry ? t.editAndRetry : pages.newPipeline}
  parent={{ title: pages.experiments, href: href('experiments') }}
>
  {#snippet below()}{#if retry}<p>{t.retryHint}</p>{/if}{/snippet}
  {#snippet actions()}
    <Button icon={Plus} disabled={!isReadable} onclick={() => (editing = {})}>{t.addStep}</Button>
    <Button kind="primary" icon={Play} {busy} disabled={!steps.length} onclick={() => void attempt(submit)}>
      {retry ? words.retry : t.run}
    </Button>
  {/snippet}
</PageHead>
<div class="stack">
  {#if problem && !problem.errors?.length}<ProblemView {problem} />{/if}
  <Card title={t.graph}>
    {#snippet aside()}{#if steps.length}<small>{t.linkHint}</small>{/if}{/snippet}
    <div style:min-height="240px">
      {#if steps.length}
        {#await import('./Graph.svelte') then { default: Graph }}
          <Graph
            {steps}
            {detail}
            action={(step) => () => (editing = { step })}
            link={(step, need) => (text = setLink(text, step, need, true))}
          />
        {/await}
      {:else}<EmptyState title={t.noSteps} icon={Workflow}>
          {isReadable ? t.noStepsHint : editor.unreadable}
        </EmptyState>{/if}
    </div>
    {#each faults.slice(0, 5) as { from, message }, at (at)}
      <p role="alert">{editor.line(text.slice(0, from).split('\n').length)}: {message}</p>
    {/each}
  </Card>
  <div class="columns">
    <Card title={t.settings}>
      <div class="stack" inert={!isReadable}>
        <TextFields bind:form fields={{ name: !retry && { label: words.name } }} />
        <RuntimeFields bind:form />
        <DialogCodeField label={t.code} hint={document.code ? t.codeHint : undefined} bind:this={code} />
      </div>
    </Card>
    <Card title={t.pipeline}>
      {#await import('../../ui/yaml/YamlEditor.svelte') then { default: YamlEditor }}
        <YamlEditor {text} label="YAML" {faults} help={undefined} change={(to) => (text = to)} />
      {/await}
    </Card>
  </div>
</div>
{#if editing}<StepDialog bind:text step={editing.step} close={() => (editing = undefined)} />{/if}

<style>
  .columns {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(22rem, 100%), 1fr));
    align-items: start;
    gap: var(--gap);
  }
  [role='alert'] {
    margin-top: 0.5rem;
    color: var(--bad);
  }
</style>
