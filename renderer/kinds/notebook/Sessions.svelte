<script lang="ts">
  import type { Sharing } from '../../../contract/api/sharing.ts'
  import { editors } from '../../../contract/notebooks/editors.ts'
  import { isActive, type Session } from '../../../contract/notebooks/session.ts'
  import { problemText } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/notebooks.ts'
  import { words } from '../../messages/words.ts'
  import SharingDialog from '../../pages/sharing/SharingDialog.svelte'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import { bytes, clockTime, unknown } from '../../ui/format.ts'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Table from '../../ui/Table.svelte'
  import State from '../endpoint/State.svelte'
  import Conflicts from './Conflicts.svelte'
  import { openSession } from './open.ts'
  import PortDialog from './PortDialog.svelte'
  import SessionDialog from './SessionDialog.svelte'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { reasonText } from '../../ui/reason-text.ts'
  import { sessionAgain, type SessionForm } from './session-form.ts'

  const shell = getConsole()
  const { api, login, notices } = shell
  const reading = new Reading(() => api.call('sessions.list', {}))
  $effect(() => poll(reading, 2000))
  const refresh = () => void reading.refresh()
  const all = $derived(reading.value?.items ?? [])
  /** Only the newest session of a name is of interest. */
  const isNewest = (one: Session) =>
    all.find(({ owner, name }) => owner === one.owner && name === one.name) === one
  /** The page of a session that waits for its GPU offers a restart. */
  const isSuspended = ({ state, reason }: Session) => state === 'suspended' || reason?.code === 'awaits_gpu'
  const rows = $derived([
    ...all.filter(isActive),
    ...all.filter((one) => !isActive(one) && isNewest(one)).slice(0, 5),
  ])
  const columns = [
    { key: 'name', title: words.name, cell },
    { key: 'state', title: words.state, cell, grow: true },
    { key: 'resources', title: t.resources, cell, wideOnly: true },
    { key: 'node', title: words.node, cell, wideOnly: true },
    { key: 'actions', title: words.actions, cell: actions, quiet: true, end: true },
  ]
  let starts = $state.raw<{ initial?: SessionForm }>()
  onUrlAction({ start: () => (starts = {}) })
  let portOf = $state<string>()
  let invited = $state.raw<Session>()

  const share = (experiment: string, body: Sharing) =>
    api.call('experiments.share', { params: { experiment }, body }).then(refresh, problemText)
  const stop = (experiment: string) =>
    notices
      .outcome(() => api.call('experiments.stop', { params: { experiment } }), t.stopping, t.notStopped)
      .then(refresh)

  async function startAgain(session: Session) {
    try {
      const { spec } = await api.call('experiments.get', { params: { experiment: session.id } })
      starts = { initial: sessionAgain(session, spec) }
    } catch (error) {
      notices.bad(t.notOpened, error)
    }
  }
</script>

{#snippet cell(one: Session, key: string)}
  {#if key === 'name'}<a href={href('experiment', { id: one.id })}>{one.owner}/{one.name}</a><small>
      {[one.editor && editors[one.editor].title, one.environment].filter(Boolean).join(' · ')}
    </small>
    {#if one.volume && one.owner === login.user}<small>
        <a href={href('volumes', undefined, { volume: `${one.owner}/${one.volume}` })}>{t.workspaceFiles}</a>
      </small>{/if}
  {:else if key === 'state'}
    <State state={one.state} />
    <small>
      {one.stops_at
        ? t.stopsAt(clockTime(one.stops_at), one.resources.gpu)
        : one.reason && reasonText(one.reason)}
    </small>
  {:else if key === 'node'}{one.cluster ?? one.node ?? unknown}
  {:else}{t.sizeOf(one.resources.cpu, bytes(one.resources.memory), one.resources.gpu)}{/if}
{/snippet}
{#snippet actions(one: Session)}
  {#if isActive(one) && login.may('sessions.open', one)}
    <span class="actions">
      {#if one.state === 'ready' && (one.shared || one.owner === login.user)}
        <Button
          small
          kind="primary"
          label="{t.open} {one.name}"
          onclick={() => void openSession(shell, one.id)}
        >
          {t.open}
        </Button>
        {#if one.editor}
          <Button small label={t.openPortOf(one.name)} onclick={() => (portOf = one.id)}>{t.openPort}</Button>
        {/if}
      {/if}
      {#if isSuspended(one) && (one.shared || one.owner === login.user)}
        <Button
          small
          kind="primary"
          label="{t.resume} {one.name}"
          onclick={() => void openSession(shell, one.id)}
        >
          {t.resume}
        </Button>
      {/if}
      {#if one.shared && login.may('experiments.share', one)}
        <Button small label="{t.invite} {one.name}" onclick={() => (invited = one)}>{t.invite}</Button>
      {/if}
      <ConfirmButton
        verb={t.stop}
        label={t.stopOne(one.name)}
        title={t.stopOne(one.name)}
        effect={one.editor && !one.volume && one.workspace !== 'home'
          ? t.stopCodeEffect(one.id)
          : t.stopEffect}
        act={() => stop(one.id)}
      />
    </span>
  {:else if !isActive(one) && one.editor && one.owner === login.user && login.may('sessions.create')}
    <Button small label="{t.startAgain} {one.name}" onclick={() => void startAgain(one)}>
      {t.startAgain}
    </Button>
  {/if}
{/snippet}

{#each all.filter((one) => one.conflicts ?? (isActive(one) && one.warnings)) as session (session.id)}<Conflicts
    {session}
  />{/each}
<div style:margin-bottom="var(--gap)">
  <Card title={t.sessions} flush={rows.length > 0}>
    {#snippet aside()}
      {#if login.may('sessions.create')}<Button kind="primary" onclick={() => (starts = {})}>
          {t.start}
        </Button>{/if}
    {/snippet}
    {#if rows.length}<Table label={t.sessions} {rows} {columns} key={(one) => one.id} />
    {:else if reading.problem}<ProblemView problem={reading.problem} />
    {:else}<p>{t.noSessions}</p>{/if}
  </Card>
</div>
{#if starts}<SessionDialog name="notebook" {...starts} close={() => ((starts = undefined), refresh())} />{/if}
{#if portOf}<PortDialog session={portOf} close={() => (portOf = undefined)} />{/if}
{#if invited}
  {const { id, name, sharing } = $derived(invited)}
  <SharingDialog
    {name}
    {sharing}
    levels={['write']}
    save={(body) => share(id, body)}
    close={() => (invited = undefined)}
  />
{/if}

<style>
  small {
    display: block;
    min-width: min(14rem, 18vw);
    margin: 0;
    white-space: normal;
  }
</style>
