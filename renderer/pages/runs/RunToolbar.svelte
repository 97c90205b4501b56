<script lang="ts">
  import { onDestroy, type Snippet } from 'svelte'
  import GitCompare from '@lucide/svelte/icons/git-compare'
  import X from '@lucide/svelte/icons/x'
  import type { Run } from '../../../contract/tracking/run.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/runs.ts'
  import Button from '../../ui/Button.svelte'
  import SearchField from '../../ui/SearchField.svelte'
  import { maxComparedRuns } from '../compare/chosen.ts'
  import RunActions from './RunActions.svelte'

  interface Props {
    /** The runs of the current page. Compare takes them all if none is selected. */
    runs: readonly Run[]
    selection: readonly Run[]
    refresh: () => void
    children: Snippet
  }
  let { runs, selection = $bindable(), refresh, children }: Props = $props()
  const { router } = getConsole()
  const ids = $derived((selection.length ? selection : runs).map(({ id }) => id))
  const tooMany = $derived(ids.length > maxComparedRuns)

  let timer: ReturnType<typeof setTimeout> | undefined
  onDestroy(() => clearTimeout(timer))
  function filter(q: string) {
    clearTimeout(timer)
    timer = setTimeout(() => router.setQuery({ q, page: undefined }), 400)
  }
</script>

<div class="toolbar">
  <div style:flex="1 0 14rem">
    <SearchField label={t.filter} hint={t.filterHint} text={router.query('q')} change={filter} />
  </div>
  {#if selection.length}
    <span class="number">{t.selected(selection.length)}</span>
    <Button kind="quiet" icon={X} label={t.clear} onclick={() => (selection = [])} />
    <RunActions runs={selection} changed={() => ((selection = []), refresh())} />
  {/if}
  {@render children()}
  <Button
    kind="primary"
    icon={GitCompare}
    disabled={ids.length < 2 || tooMany}
    {...tooMany ? { label: t.tooMany(maxComparedRuns) } : {}}
    onclick={() => router.go(href('compare', undefined, { runs: ids.join() }))}
  >
    {t.compare(ids.length)}
  </Button>
</div>
