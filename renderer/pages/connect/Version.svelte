<script lang="ts">
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import type { Out } from '../../../main/bridge/contract.ts'
  import { problemFrom } from '../../api/client.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { t } from '../../messages/connect.ts'
  import Button from '../../ui/Button.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'

  let found = $state.raw<Out<'update.check'>>()
  let got = $state.raw<Out<'update.get'>>()
  let busy = $state(false)
  let problem = $state.raw<ProblemError>()
  void askDesktop('update.check', {}).then((answer) => (found = answer))

  const megabytes = (bytes: number) => `${Math.max(1, Math.round(bytes / 1e6))} MB`

  async function get() {
    busy = true
    problem = undefined
    try {
      got = await askDesktop('update.get', {})
    } catch (error) {
      problem = problemFrom(error)
    }
    busy = false
  }
</script>

{#if found}
  <p>
    {t.version(found.version)}
    {#if got}
      {got.isInPlace ? t.inPlace : `${t.saved(got.file)} ${got.command ? t.install : t.openIt}`}
    {:else if found.offered}
      {t.newer(found.offered.version, megabytes(found.offered.bytes))}
      <Button small {busy} onclick={() => void get()}>{t.download}</Button>
    {/if}
  </p>
  {#if got?.command}<pre>{got.command}</pre>{/if}
  {#if problem}<ProblemView {problem} />{/if}
{/if}
