<script lang="ts">
  import type { Run } from '../../../contract/tracking/run.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/runs.ts'
  import Button from '../../ui/Button.svelte'
  import DeleteButton from '../../ui/DeleteButton.svelte'
  import MoveButton from './MoveButton.svelte'
  import TensorBoardButton from './TensorBoardButton.svelte'
  import { permits } from '../../../contract/api/permission.ts'

  const { runs, changed }: { runs: readonly Run[]; changed: () => void } = $props()
  const { api, login } = getConsole()
  const project = $derived(runs[0]?.project ?? '')
  const found = $derived(api.call('projects.get', { params: { project } }).catch(() => undefined))
  const action = $derived(runs.every((run) => login.owns(run)) ? 'project:log' : 'project:edit')
  const experiments = $derived([...new Set(runs.flatMap(({ job }) => job?.experiment ?? []))])
  const what = $derived(runs.length === 1 ? runs[0]!.name : t.total(runs.length))
</script>

{#if experiments.length}<TensorBoardButton {experiments} />{/if}
{#await found then target}{#if login.actor && target && permits( login.actor, action, { ...target, belongsToTeam: true } )}
    {#if runs[0]?.deleted}<Button href={href('trash')}>{t.openTrash}</Button>
    {:else}<MoveButton {runs} {what} moved={changed} /><DeleteButton
        verb={t.delete(runs.length)}
        targets={runs.map(({ id }) => ({ kind: 'run', ref: id }))}
        name={what}
        deleted={changed}
      />{/if}
  {/if}{/await}
