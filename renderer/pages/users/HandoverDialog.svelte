<script lang="ts">
  import { allItems } from '../../../contract/api/all-pages.ts'
  import { untrack } from 'svelte'
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import type { HandoverObject, HandoverPlan, HandoverRequest } from '../../../contract/data/handover.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t as deletion, effects, kindLabels } from '../../messages/deletion.ts'
  import { t } from '../../messages/handover.ts'
  import type { JobScope } from '../../../contract/kinds/project.ts'
  import { jobScopes } from '../../../contract/kinds/project-jobs.ts'
  import { jobScopeTitles, t as sharing } from '../../messages/sharing.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import { bytes } from '../../ui/format.ts'
  import Loading from '../../ui/Loading.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Select from '../../ui/Select.svelte'
  import { sentence } from '../../ui/sentence.ts'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import TextField from '../../ui/TextField.svelte'

  /** Shows the plan of a handover, and applies exactly that plan. Without `ref`, it asks for a user's name. */
  interface Props {
    kind: HandoverRequest['kind']
    ref?: string
    /** Set if the owner of the project `ref` offers it, or its receiver accepts it. */
    offer?: 'make' | 'accept'
    usualJobs?: JobScope
    close: () => void
  }
  const { kind, ref, offer, usualJobs = 'none', close }: Props = $props()
  const { api, login, notices } = getConsole()
  let jobs = $state(untrack(() => usualJobs))
  let giver = $state('')
  let to = $state(untrack(() => (offer === 'accept' ? `user:${login.actor?.name}` : '')))
  let owner = $state('')
  let force = $state(false)
  let busy = $state(false)
  let failure = $state.raw<ProblemError>()
  let commands = $state('')

  const accounts = new Reading(() =>
    Promise.all([
      allItems((query) => api.call('users.list', { query })),
      allItems((query) => api.call('teams.list', { query })),
    ]),
  )
  void accounts.refresh()
  const teams = $derived(accounts.value?.[1] ?? [])
  const receivers = $derived(
    [
      ...(accounts.value?.[0] ?? []).map(({ name }) => `user:${name}`),
      ...(offer ? [] : teams).map(({ name }) => `team:${name}`),
    ].filter((one) => one !== `user:${offer ? login.actor?.name : kind === 'user' ? ref : ''}`),
  )
  const members = $derived(teams.find(({ name }) => to === `team:${name}`)?.members.map(({ user }) => user))
  const optionsOf = (first: string, names: string[]) =>
    ['', ...names].map((one) => [one, one || first] as const)

  const request = $derived({
    kind,
    ref: ref ?? giver.trim(),
    to,
    force,
    ...(members?.includes(owner) && { owner }),
  })
  /** Returns a function that sends the current choices. */
  function sender(): (step: { dry_run: true } | { digest: string }) => Promise<HandoverPlan> {
    const body = request
    const params = { project: body.ref }
    const offered = { to: to.replace(/^user:/, ''), jobs }
    return (step) => {
      if (offer === 'make') return api.call('projects.offer', { params, body: { ...offered, ...step } })
      if (offer) return api.call('projects.accept_offer', { params, body: { force: body.force, ...step } })
      return api.call('handovers.create', { body: { ...body, ...step } })
    }
  }
  const reading = $derived.by(() => {
    const send = sender()
    return request.ref && to ? new Reading(() => send({ dry_run: true })) : undefined
  })
  $effect(() => {
    if (reading) untrack(() => void reading.refresh())
  })
  const plan = $derived(reading?.problem ? undefined : reading?.value)
  // A long list scrolls, and must not hide the work that stays.
  const rows = $derived(plan?.objects.toSorted((a, b) => Number(!!a.to) - Number(!!b.to)) ?? [])
  const isReady = $derived(!!plan?.objects.some((object) => object.to))
  const columns: Column<HandoverObject>[] = [
    { key: 'kind', title: deletion.kind, text: (row) => kindLabels[row.kind] ?? row.kind },
    { key: 'name', title: words.name, cell: name, grow: true },
    { key: 'size', title: words.size, text: (row) => bytes(row.bytes || null), end: true },
    {
      key: 'to',
      title: t.newOwner,
      text: (row) => (row.to?.team ? `${row.to.owner} (${row.to.team})` : (row.to?.owner ?? effects.keep)),
    },
  ]

  async function apply({ digest }: HandoverPlan) {
    busy = true
    failure = undefined
    try {
      commands = (await sender()({ digest })).commands.join('\n')
      notices.good(offer === 'make' ? t.offered(to) : t.done(to))
      if (!commands) close()
    } catch (error) {
      failure = problemFrom(error)
      await reading?.refresh()
    }
    busy = false
  }
</script>

{#snippet name(row: HandoverObject)}
  <span class="whole">
    {[row.name, (!row.name || row.kind === 'run') && deletion.items(row.count)].filter(Boolean).join(': ')}
    {#each row.notes as note (note.code)}<small>{sentence(note)}</small>{/each}
  </span>
{/snippet}

<Dialog open wide title={ref ? `${t.handOverWork}: ${ref}` : t.handOverWork} stays={busy} {close}>
  <div class="stack">
    {#if commands}
      <p>{t.chown}</p>
      <CodeBlock code={commands} />
    {:else}
      <p>{offer === 'make' ? t.offerHint : t.hint}</p>
      {#if !ref}<TextField label={t.giver} bind:value={giver} />{/if}
      {#if offer !== 'accept'}<Select
          label={t.receiver}
          options={optionsOf(t.choose, receivers)}
          current={to}
          select={(one) => (to = one)}
        />{/if}
      {#if offer === 'make'}
        <Select
          label={sharing.yourJobs}
          options={jobScopes.map((one) => [one, jobScopeTitles[one]] as const)}
          current={jobs}
          select={(one) => (jobs = one as JobScope)}
          width="20rem"
        />
      {/if}
      {#if members}
        <Select
          label={t.newOwner}
          options={optionsOf(t.automatic, members)}
          current={request.owner ?? ''}
          select={(one) => (owner = one)}
        />
      {/if}
      {#if failure && plan}<ProblemView problem={failure} />{/if}
      {#if plan}
        <div class="plan">
          <Table label={deletion.objects} {rows} {columns} key={(row) => JSON.stringify(row)} />
        </div>
        {#each plan.charged as one (one.subject)}<p>{t.charged(bytes(one.bytes), one.subject)}</p>{/each}
        {#if !isReady}<p>{t.nothing}</p>{/if}
      {:else if reading ?? accounts.problem}<Loading problem={reading?.problem ?? accounts.problem} />{/if}
      {#if force || reading?.problem?.code === 'already_exists'}
        <label><input type="checkbox" bind:checked={force} />{t.force}</label>
      {/if}
    {/if}
  </div>
  {#snippet actions()}
    <Button disabled={busy} onclick={close}>{commands ? words.close : words.cancel}</Button>
    {#if !commands}<Button kind="primary" {busy} disabled={!isReady} onclick={() => void apply(plan!)}>
        {offer ? { make: t.sendOffer, accept: t.accept }[offer] : t.handOver}
      </Button>{/if}
  {/snippet}
</Dialog>

<style>
  .plan {
    max-height: 40vh;
    overflow-y: auto;
    color: var(--text);
  }
  small {
    display: block;
    margin: 0;
  }
</style>
