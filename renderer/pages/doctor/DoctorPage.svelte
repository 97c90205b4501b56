<script lang="ts">
  import { onDestroy } from 'svelte'
  import Download from '@lucide/svelte/icons/download'
  import type { DoctorCheck } from '../../../contract/cluster/doctor.ts'
  import { problemText } from '../../api/client.ts'
  import { askDesktop, inDesktop } from '../../api/desktop.ts'
  import { getConsole } from '../../app/context.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/doctor.ts'
  import { localized } from '../../messages/localized.ts'
  import { Drafts } from '../../state/drafts.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import { save } from '../../ui/save.ts'
  import TextField from '../../ui/TextField.svelte'
  import ResultLine from './ResultLine.svelte'

  const { api, login } = getConsole()
  const saved = new Drafts(login.user ?? '', ':doctor')
  const last = JSON.parse(saved.read() ?? '{}') as { results?: DoctorCheck[]; error?: string }
  let pytorch = $state(false)
  let verifiesData = $state(false)
  let image = $state('')
  let results = $state.raw<DoctorCheck[]>(last.results ?? [])
  let step = $state('')
  let error = $state(last.error ?? '')
  let isSaving = $state(false)
  let running = $state.raw<AbortController>()
  onDestroy(() => running?.abort())
  onUrlAction({ run: () => void run() })

  const count = (status: string) => results.filter((one) => one.status === status).length
  const hasFailed = ({ status }: DoctorCheck) => status === 'failed'
  /** Failures come first, both among the nodes and within each. */
  const groups = $derived.by(() => {
    const byNode = results.toSorted((a, b) =>
      (a.node ?? '').localeCompare(b.node ?? '', 'en', { numeric: true }),
    )
    return Map.groupBy(
      [...byNode.filter(hasFailed), ...byNode.filter((one) => !hasFailed(one))],
      ({ node }) => node,
    )
  })
  const inBrowser: DoctorCheck = { node: null, check: 'computer', status: 'skipped', message: t.inBrowser }

  async function run() {
    const { signal } = (running = new AbortController())
    let outcome = t.incomplete
    results = []
    error = ''
    try {
      const tests = !pytorch ? {} : image.trim() ? { image: image.trim() } : { pytorch }
      const body = { ...tests, ...(verifiesData && { data: true }) }
      for await (const { data } of api.events('doctor.run', { body, signal }))
        if (data.type === 'progress') step = localized(data)
        else if (data.type === 'done') outcome = ''
        else if (data.type === 'check') results = [...results, data.result]
        else
          results = results.concat(inDesktop() ? (await askDesktop('doctor.check', data)).results : inBrowser)
    } catch (cause) {
      if (!signal.aborted) outcome = problemText(cause)
    }
    error = outcome
    running = undefined
    saved.keep(JSON.stringify({ results, error }))
  }

  async function saveReport() {
    isSaving = true
    try {
      const checks = results.map((one) => ({ ...one, text: undefined, fix_text: undefined }))
      save(
        'submarine-report.json',
        JSON.stringify(await api.call('doctor.report', { body: { checks } }), null, 2),
      )
    } catch (cause) {
      error = problemText(cause)
    }
    isSaving = false
  }

  function submit(event: SubmitEvent) {
    event.preventDefault()
    if (!running) void run()
  }
</script>

<PageHead title={pages.doctor}>
  {#snippet below()}<p class="muted">{t.intro}</p>{/snippet}
  {#snippet actions()}<Button icon={Download} busy={isSaving} onclick={saveReport}>
      {t.report}
    </Button>{/snippet}
</PageHead>
<div class="cards">
  <Card>
    <form onsubmit={submit}>
      <label><input type="checkbox" bind:checked={pytorch} /> {t.pytorch}</label>
      {#if pytorch}<TextField label={t.image} hint={t.imageHint} optional bind:value={image} />{/if}
      <label><input type="checkbox" bind:checked={verifiesData} /> {t.verifyData}</label>
      <div class="toolbar">
        <Button kind="primary" type="submit" busy={!!running}>{t.run}</Button>
        {#if running}<Button onclick={() => running?.abort()}>{t.stop}</Button>{/if}
        <p role="status">
          {#if results.length}<strong>
              {t.counts(count('passed'), count('failed'), count('skipped'), count('warning'))}
            </strong>{/if}
          {#if running}<span class="muted">{step} …</span>{/if}
        </p>
      </div>
      {#if error}<p class="error" role="alert">{error}</p>{/if}
    </form>
  </Card>
  {#each groups as [node, lines] (node)}
    <Card title={node ?? t.wholeCluster}>
      <ul>
        {#each lines as result (result)}<ResultLine {result} />{/each}
      </ul>
    </Card>
  {/each}
</div>

<style>
  .cards,
  form {
    display: grid;
    gap: var(--gap);
  }
  form {
    max-width: 44rem;
  }
  ul {
    margin: 0;
    padding: 0;
    list-style: none;
  }
  .error {
    color: var(--bad);
  }
</style>
