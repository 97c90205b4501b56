<script module lang="ts">
  /** Outlives the page, so that the form gets a directory that was dropped on the list. */
  let dropped: FileSystemDirectoryEntry | undefined
</script>

<script lang="ts">
  import { onMount } from 'svelte'
  import { ProblemError } from '../../../contract/api/problem.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/new-experiment.ts'
  import type { NewExperiment } from './new-experiment.svelte.ts'

  /** Accepts a directory anywhere on the page. Without `form`, it opens the form for a new experiment. */
  const { form }: { form?: NewExperiment } = $props()
  const { router, notices } = getConsole()
  const hasFiles = (event: DragEvent) => event.dataTransfer?.types.includes('Files')

  function drop(event: DragEvent) {
    const [entry, other] = [...(event.dataTransfer?.items ?? [])].flatMap(
      (item) => item.webkitGetAsEntry() ?? [],
    )
    // The spec editor handles dropped files itself.
    if (!entry || (entry.isFile && event.defaultPrevented)) return
    event.preventDefault()
    if (other || entry.isFile)
      return notices.bad(t.notRead, new ProblemError('invalid_request', t.dropOne, { hint: '' }))
    dropped = entry as FileSystemDirectoryEntry
    if (form) read()
    else router.go(href('newExperiment'))
  }

  function read() {
    if (dropped) form?.readDirectory(dropped).catch((error: unknown) => notices.bad(t.notRead, error))
    dropped = undefined
  }
  onMount(read)
</script>

<svelte:window ondragover={(event) => hasFiles(event) && event.preventDefault()} ondrop={drop} />
