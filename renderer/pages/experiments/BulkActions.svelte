<script lang="ts">
  import { slide } from 'svelte/transition'
  import GitCompare from '@lucide/svelte/icons/git-compare'
  import type { ExperimentSummary } from '../../../contract/api/objects.ts'
  import { maxTargets } from '../../../contract/data/deletion.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/experiments.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Confirm from '../../ui/Confirm.svelte'
  import DeleteButton from '../../ui/DeleteButton.svelte'
  import { lasting } from '../../ui/motion.ts'
  import { maxCompared } from '../compare/chosen.ts'
  import { canDelete, canStop, stopAll } from './actions.ts'

  interface Props {
    experiments: readonly ExperimentSummary[]
    done: () => void
  }
  const { experiments, done }: Props = $props()
  const shell = getConsole()
  const stoppable = $derived(experiments.filter((one) => canStop(shell.login, one)))
  const deletable = $derived(experiments.filter((one) => canDelete(shell.login, one)).slice(0, maxTargets))
  const comparable = $derived(experiments.length > 1 && experiments.length <= maxCompared)
  const comparison = $derived(href('compare', undefined, { ids: experiments.map(({ id }) => id).join(',') }))
  let asking = $state(false)
  const names = (list: readonly ExperimentSummary[]) =>
    list
      .slice(0, 5)
      .map(({ name }) => name)
      .join(', ') + (list.length > 5 ? t.andMore(list.length - 5) : '')
</script>

{#if experiments.length}
  <div class="bulk" transition:slide={{ duration: lasting(120) }}>
    <span>{t.selected(experiments.length)}</span>
    <Button
      small
      icon={GitCompare}
      disabled={!comparable}
      onclick={() => shell.router.go(comparison)}
      {...comparable ? {} : { label: t.compareWhich(maxCompared) }}
    >
      {t.compareSome(experiments.length)}
    </Button>
    <Button small disabled={!stoppable.length} onclick={() => (asking = true)}>
      {t.stop}
      {stoppable.length || ''}
    </Button>
    <DeleteButton
      small
      verb="{words.delete} {deletable.length || ''}"
      targets={deletable.map(({ id }) => ({ kind: 'experiment', ref: id }))}
      name={t.ofAll(deletable.length, experiments.length)}
      deleted={done}
    />
    <Button small kind="quiet" onclick={done}>{t.clear}</Button>
  </div>
{/if}

<Confirm
  open={asking}
  title={t.stopAll(stoppable.length)}
  verb={t.stop}
  close={() => (asking = false)}
  confirm={async () => {
    // The batch continues in the status bar, where the user can cancel it.
    void stopAll(shell, stoppable)
    done()
  }}
>
  {t.stopAllEffect(names(stoppable))}
</Confirm>

<style>
  .bulk {
    display: flex;
    align-items: center;
    gap: 0.5rem;
    margin-bottom: 0.75rem;
    padding: 0.4rem 0.4rem 0.4rem 0.9rem;
    border-radius: var(--radius);
    background: var(--accent-soft);
  }
  span {
    margin-inline-end: 0.5rem;
    font-weight: 530;
  }
</style>
