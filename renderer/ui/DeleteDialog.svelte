<script lang="ts">
  import { type Snippet, untrack } from 'svelte'
  import type { ProblemError } from '../../contract/api/problem.ts'
  import type { DeletionPlan, DeletionTarget } from '../../contract/data/deletion.ts'
  import { problemFrom } from '../api/client.ts'
  import { getConsole } from '../app/context.ts'
  import { t } from '../messages/deletion.ts'
  import { t as common } from '../messages/resources.ts'
  import { words } from '../messages/words.ts'
  import Button from './Button.svelte'
  import DeletionPlanView from './DeletionPlanView.svelte'
  import Dialog from './Dialog.svelte'
  import Loading from './Loading.svelte'
  import ProblemView from './ProblemView.svelte'
  import { Reading } from './read.svelte.ts'
  import { t as trash } from '../messages/trash.ts'

  /** Shows the plan of a deletion, and applies exactly that plan. It is open while it is mounted. */
  interface Props {
    targets: readonly DeletionTarget[]
    /** The name of the targets in the title and in the notification. */
    name: string
    /** Shown below the plan. `replan` reads the plan again. */
    children?: Snippet<[plan: DeletionPlan, replan: () => Promise<void>]>
    /** Is called after a deletion, before `close`. */
    deleted?: () => void
    close: () => void
  }
  const { targets, name, children, deleted, close }: Props = $props()
  const { api, notices } = getConsole()
  let permanent = $state(false)
  let force = $state(false)
  let busy = $state(false)
  let failure = $state.raw<ProblemError>()

  const request = $derived({ targets: [...targets], permanent })
  const key = $derived(JSON.stringify(request))
  const reading = new Reading(async () => ({
    key,
    plan: await api.call('deletions.create', { body: { ...request, dry_run: true } }),
  }))
  const plan = $derived(reading.problem ? undefined : reading.value?.plan)
  const blocking = $derived(plan?.dependants.filter(({ blocks }) => blocks) ?? [])
  const isReady = $derived(
    reading.value?.key === key && !!plan?.objects.length && (!blocking.length || force),
  )
  $effect(() => {
    void key
    untrack(() => void replan())
  })

  async function replan() {
    const before = JSON.stringify(blocking)
    await reading.refresh()
    // An override covers only the dependants that the user has seen.
    if (JSON.stringify(blocking) !== before) force = false
  }

  /** Runs after this dialog has closed. */
  async function restore(entries: readonly string[], what: string) {
    const restoreAll = async () => {
      for (const entry of entries) await api.call('trash.restore', { params: { entry }, body: {} })
    }
    await notices.outcome(restoreAll, trash.restored(what), trash.notRestored(what))
  }

  async function apply({ digest }: DeletionPlan) {
    // The page can drop the object, and with it `name`, before the response arrives.
    const what = name
    busy = true
    failure = undefined
    try {
      const result = await api.call('deletions.create', { body: { ...request, force, digest } })
      if (result.trash.length) notices.good(t.trashed(what), () => restore(result.trash, what))
      else notices.good(common.deleted(what))
      deleted?.()
      close()
    } catch (error) {
      failure = problemFrom(error)
      await replan()
    }
    busy = false
  }
</script>

<Dialog open wide title={common.deleteOne(name)} stays={busy} {close}>
  <div class="stack">
    {#if failure?.code === 'precondition_failed'}<ProblemView problem={{ message: t.changed, hint: '' }} />
    {:else if failure && failure.message !== reading.problem?.message}<ProblemView problem={failure} />{/if}
    {#if !plan}<Loading problem={reading.problem} />
    {:else if !plan.objects.length}<p>{t.nothing}</p>
    {:else}
      <DeletionPlanView {plan} />
      {@render children?.(plan, replan)}
      {#if blocking.some(({ can_force }) => !can_force)}<p role="alert">{t.cannotForce}</p>
      {:else if blocking.length}
        <label><input type="checkbox" disabled={busy} bind:checked={force} />{t.force}</label>
      {/if}
    {/if}
    {#if permanent || plan?.restorable_until}
      <label><input type="checkbox" disabled={busy} bind:checked={permanent} />{t.permanent}</label>
    {/if}
  </div>
  {#snippet actions()}
    <Button disabled={busy} onclick={close}>{words.cancel}</Button>
    <Button kind="danger" {busy} disabled={!isReady} onclick={() => void apply(plan!)}>{words.delete}</Button>
  {/snippet}
</Dialog>
