<script lang="ts">
  import type { Snippet } from 'svelte'
  import { urlOf } from '../../../contract/api/client.ts'
  import { permits } from '../../../contract/api/permission.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import type { Notebook } from '../../../contract/kinds/notebook.ts'
  import { readNotebook } from '../../../contract/notebooks/content.ts'
  import { isActive } from '../../../contract/notebooks/session.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/notebooks.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Loading from '../../ui/Loading.svelte'
  import NotebookView from '../../ui/notebook/NotebookView.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import DetailPage from '../DetailPage.svelte'
  import CellsDialog from './CellsDialog.svelte'
  import History from './History.svelte'
  import { openSession } from './open.ts'
  import RunDialog from './RunDialog.svelte'
  import SessionDialog from './SessionDialog.svelte'
  import { onUrlAction } from '../../app/url-action.svelte.ts'

  const { notebook, buttons, refresh }: { notebook: Notebook; buttons: Snippet; refresh: () => void } =
    $props()
  const shell = getConsole()
  const { api, login } = shell
  const { id, version } = $derived(notebook)
  const reading = new Reading(async () => ({ version, content: await readNotebook(api, `${id}@${version}`) }))
  $effect(() => void (version && reading.refresh()))
  const mayEdit = $derived(
    !!login.actor && permits(login.actor, 'notebook:edit', { ...notebook, belongsToTeam: true }),
  )
  let dialog = $state<'cells' | 'run' | 'start'>()
  const close = () => ((dialog = undefined), refresh())

  onUrlAction({ open: () => mayEdit && notebook.owner === login.user && void open() })

  async function open() {
    const { items } = await api.call('sessions.list', {}).catch(() => ({ items: [] }))
    const own = items.filter(
      (one) => isActive(one) && one.editor === 'jupyterlab' && one.owner === notebook.owner,
    )
    const session =
      own.find(({ workspace }) => notebook.path?.startsWith(`${workspace}/`)) ??
      own.find(({ shared }) => !shared)
    if (session) await openSession(shell, session.id, { notebook: notebook.name })
    else dialog = 'start'
  }
</script>

<DetailPage list="notebooks" title={id} titles={{ cells: t.cells, history: t.history }}>
  {#snippet below()}<p class="plain-text">{notebook.description}</p>{/snippet}
  {#snippet actions()}
    {#if mayEdit && notebook.owner === login.user}<Button kind="primary" onclick={() => void open()}>
        {t.openInLab}
      </Button>{/if}
    {#if login.may('experiments.create')}<Button onclick={() => (dialog = 'run')}>{t.run}</Button>{/if}
    {#if mayEdit}<Button disabled={reading.value?.version !== version} onclick={() => (dialog = 'cells')}>
        {t.editCells}
      </Button>{/if}
    <Button download href={urlOf(routes['notebooks.content'], { params: { notebook: id } })}>
      {t.export}
    </Button>
    {@render buttons()}
  {/snippet}
  {#snippet children(tab)}
    {#if tab === 'history'}<History {id} {version} {mayEdit} />
    {:else if reading.problem}<ProblemView problem={reading.problem} />
    {:else if reading.value}<Card><NotebookView notebook={reading.value.content} /></Card>
    {:else}<Loading />{/if}
  {/snippet}
</DetailPage>
{#if dialog === 'run'}<RunDialog {notebook} {close} />
{:else if dialog === 'start'}<SessionDialog name={notebook.name} {close} />
{:else if dialog && reading.value}<CellsDialog {notebook} content={reading.value.content} {close} />{/if}
