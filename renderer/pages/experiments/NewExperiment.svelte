<script lang="ts">
  import { onDestroy, onMount, tick, untrack } from 'svelte'
  import FilePlus from '@lucide/svelte/icons/file-plus'
  import FlaskConical from '@lucide/svelte/icons/flask-conical'
  import Undo from '@lucide/svelte/icons/undo-2'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/new-experiment.ts'
  import { Drafts } from '../../state/drafts.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import DirectoryDrop from './DirectoryDrop.svelte'
  import FormBasics from './FormBasics.svelte'
  import FormFoot from './FormFoot.svelte'
  import { NewExperiment } from './new-experiment.svelte.ts'
  import SpecCard from './SpecCard.svelte'
  import { templateOf, templates } from './templates.ts'
  import Templates from './Templates.svelte'
  import RerunChoice from './RerunChoice.svelte'
  import ContinueChoice from './ContinueChoice.svelte'
  import { needsYaml } from './form.ts'
  import FormMore from './FormMore.svelte'
  import FormPreview from './FormPreview.svelte'

  const { api, cluster, router, notices, login, uploads } = getConsole()
  const from = router.query('from')
  const node = router.query('node')
  const mig = router.query('mig')
  const template = router.query('template')
  const resume = router.query('resume')
  const type = router.query('type')
  const earlier = from || resume
  const form = new NewExperiment(api, uploads, new Drafts(login.user ?? '', router.search.slice(1)))
  const checkAfterMs = 900
  let showsYaml = $state(false)
  const mayContinue = $derived(
    !!earlier &&
      !form.values.cluster &&
      !!cluster.experiment(earlier)?.started_at &&
      !cluster.experiment(earlier)?.progress,
  )
  let element: HTMLFormElement | null

  onMount(async () => {
    if (login.version?.demo) void form.findDemo()
    void form.findHelp()
    // The form cannot show an invalid part of a draft.
    if (form.resume()) showsYaml = form.written.faults.length > 0
    else await prefill()
  })

  /** Fills in what the address asks for. */
  async function prefill() {
    const begun = templateOf(template)
    if (from) await form.fillFrom(from, login.user, Number.parseInt(router.query('fix')))
    else if (resume) await form.fillContinuation(resume)
    else if (node) form.fillNode(node, mig)
    else if (begun) form.beginWith(begun)
    else if (type === 'spark' || type === 'sql') form.values.type = type
    else if (router.query('input')) form.values.inputs = `${router.query('input')}:/input`
    if (form.author) showsYaml = true
    if (!earlier || form.author) return
    await tick()
    element?.querySelector('textarea')?.focus()
  }
  onDestroy(() => form.close())
  $effect(() => form.keep())
  $effect(() => form.tellText())
  $effect(() => {
    void form.text
    const timer = setTimeout(() => untrack(() => void form.checkQuietly()), checkAfterMs)
    return () => clearTimeout(timer)
  })
  $effect(() => {
    if (!form.isReadable || needsYaml(form.written.input ?? {}, form.values)) showsYaml = true
  })

  /** Applies a template, and moves the focus to the form because the template buttons disappear. */
  function begin(name: keyof typeof templates) {
    form.beginWith(templates[name])
    element?.querySelector('textarea')?.focus()
  }

  async function submit(event: SubmitEvent) {
    event.preventDefault()
    const made = await form.submit()
    if (made) {
      notices.good(t.submitted(made.name))
      router.go(href('experiment', { id: made.id }))
    } else await showError()
  }

  async function check() {
    await form.check()
    await showError()
  }

  async function showError() {
    await tick()
    element?.querySelector<HTMLElement>('[aria-invalid="true"], [role="alert"]')?.focus()
  }
</script>

<DirectoryDrop {form} />
<PageHead title={t.newExperiment} parent={{ title: t.experiments, href: href('experiments') }}>
  {#snippet below()}{#if form.isDraft}<p class="draft">{t.draft}</p>{/if}{/snippet}
  {#snippet actions()}
    {#if form.canUndo}<Button icon={Undo} onclick={() => form.undo()}>{t.undo}</Button>{/if}
    {#if form.isDraft}<Button icon={FilePlus} onclick={() => (form.startAnew(), void prefill())}>
        {t.discardDraft}
      </Button>{/if}
    <Button pressed={showsYaml} onclick={() => (showsYaml = !showsYaml)}>YAML</Button>
    {#if form.hasDemo}
      <Button icon={FlaskConical} onclick={() => form.fillDemo()}>{t.demo}</Button>
    {/if}
  {/snippet}
</PageHead>

<form bind:this={element} onsubmit={submit} oninput={() => form.touched()} novalidate>
  <div class="column">
    {#if form.author}<p class="unreadable" role="note">{t.otherAuthor(form.author)}</p>{/if}
    {#if !form.isReadable}<p class="unreadable" role="status">{t.unreadable}</p>{/if}
    <fieldset disabled={!form.isReadable}>
      <Card>
        <div class="fields">
          <FormBasics {form} />
          {#if from}<RerunChoice {form} id={from} />{/if}
          {#if mayContinue}<ContinueChoice {form} id={earlier} />{/if}
          <FormMore {form} hasResume={!mayContinue} />
        </div>
      </Card>
    </fieldset>
    <FormFoot {form} {check} />
  </div>
  <aside>
    {#if showsYaml}<SpecCard {form} />{/if}
    {#if form.isEmpty && !earlier}<Templates choose={begin} />{:else}<FormPreview {form} />{/if}
  </aside>
</form>

<style>
  form {
    display: grid;
    grid-template-columns: minmax(0, 1.7fr) minmax(0, 1fr);
    align-items: start;
    gap: var(--gap);
  }
  aside,
  .column,
  fieldset {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: var(--gap);
  }
  .fields {
    display: grid;
    grid-template-columns: minmax(0, 1fr);
    gap: 0.875rem;
  }
  .draft {
    color: var(--text-3);
  }
  .unreadable {
    padding: 0.6rem 0.875rem;
    border-radius: var(--radius);
    background: var(--warn-soft);
  }
  /* Keep the focused field from being covered by the sticky footer and its messages. */
  fieldset > :global(section :is(input, textarea, button)) {
    scroll-margin-bottom: 10rem;
  }
  aside {
    position: sticky;
    top: 0;
  }
  @media (width < 1000px) {
    form {
      grid-template-columns: minmax(0, 1fr);
    }
    aside {
      position: static;
    }
  }
</style>
