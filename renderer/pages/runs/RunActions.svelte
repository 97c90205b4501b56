<script lang="ts">
  import type { Run } from '../../../contract/tracking/run.ts'
  import { getConsole } from '../../app/context.ts'
  import { t as common } from '../../messages/resources.ts'
  import { t } from '../../messages/runs.ts'
  import Button from '../../ui/Button.svelte'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import MoveButton from './MoveButton.svelte'
  import TensorBoardButton from './TensorBoardButton.svelte'

  const { runs, changed }: { runs: readonly Run[]; changed: () => void } = $props()
  const { api, login, notices } = getConsole()
  const experiments = $derived([...new Set(runs.flatMap(({ job }) => job?.experiment ?? []))])
  const what = $derived(runs.length === 1 ? runs[0]!.name : t.total(runs.length))

  async function setDeleted(deleted: boolean) {
    const edit = async () => {
      for (const { id } of runs) await api.call('runs.edit', { params: { run: id }, body: { deleted } })
    }
    if (deleted) await notices.outcome(edit, common.deleted(what), common.notDeleted(what))
    else await notices.outcome(edit, t.restored(what), t.notRestored(what))
    changed()
  }
</script>

{#if experiments.length}<TensorBoardButton {experiments} />{/if}
<!-- A run does not say who may change its project, so the server decides. -->
{#if login.may('runs.edit', { owner: login.user })}
  {#if runs[0]?.deleted}<Button onclick={() => void setDeleted(false)}>{t.restore}</Button>
  {:else}<MoveButton {runs} {what} moved={changed} /><ConfirmButton
      verb={t.delete(runs.length)}
      title={common.deleteOne(what)}
      effect={t.deleteEffect}
      act={() => setDeleted(true)}
    />{/if}
{/if}
