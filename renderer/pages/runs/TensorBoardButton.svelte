<script lang="ts">
  import ExternalLink from '@lucide/svelte/icons/external-link'
  import { onDestroy } from 'svelte'
  import { ProblemError } from '../../../contract/api/problem.ts'
  import { isActive, type Session } from '../../../contract/notebooks/session.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { openSession } from '../../kinds/notebook/open.ts'
  import { t } from '../../messages/tensorboard.ts'
  import Button from '../../ui/Button.svelte'
  import { sentence } from '../../ui/sentence.ts'

  const { experiments, small = false }: { experiments: string[]; small?: boolean } = $props()
  const shell = getConsole()
  const { api, login, notices } = shell
  let busy = $state(false)
  let session = $state.raw<Session>()
  const progress = $derived(session?.reason?.code === 'kernel_building' ? t.installing : t.starting)
  onDestroy(() => (busy = false))

  async function open() {
    busy = true
    try {
      session = await api.call('tensorboards.create', { body: { experiments: [...new Set(experiments)] } })
      // Browsers allow a new tab only right after a click. The tab reloads by itself until TensorBoard is ready.
      await openSession(shell, session.id)
      while (busy && isActive(session) && session.state !== 'ready') {
        await new Promise((resolve) => setTimeout(resolve, 1000))
        session = await api.call('sessions.get', { params: { session: session.id } })
      }
      if (session.state === 'failed' && session.reason)
        throw new ProblemError('conflict', sentence(session.reason))
    } catch (error) {
      notices.bad(t.failed, error)
    }
    busy = false
    session = undefined
  }
</script>

{#if login.may('tensorboards.create')}
  <Button icon={ExternalLink} {small} {busy} disabled={!experiments.length} onclick={() => void open()}>
    {busy ? progress : t.open}
  </Button>
  {#if session?.reason}
    <Button kind="quiet" {small} href={href('experiment', { id: session.id })}>{t.details}</Button>
  {/if}
{/if}
