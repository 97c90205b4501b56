<script lang="ts">
  import type { Session } from '../../../contract/notebooks/session.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { localized } from '../../messages/localized.ts'
  import { t } from '../../messages/notebooks.ts'
  import Button from '../../ui/Button.svelte'
  import { bytes } from '../../ui/format.ts'
  import { sentence } from '../../ui/sentence.ts'

  const { session }: { session: Session } = $props()
  const { api, notices } = getConsole()
  const conflicts = $derived(session.conflicts ?? [])
  let sentBytes = $state<number>()
  let results = $state<string[]>([])

  async function restore() {
    ;[sentBytes, results] = [0, []]
    try {
      for await (const { data } of api.events('sessions.restore', { params: { session: session.id } })) {
        sentBytes = data.bytes
        const { result } = data
        if (result?.warning) results.push(sentence(result.warning))
        if (result) results.push(t.restoredFiles(result.restored, result.set_aside, result.directory))
      }
    } catch (error) {
      notices.bad(t.filesNotRestored, error)
    }
    sentBytes = undefined
  }
</script>

<div class="conflicts" role="status">
  <div>
    {#each session.warnings ?? [] as warning, at (at)}<p>
        <strong>{session.name}:</strong>
        {localized(warning)}
      </p>{/each}
    {#each conflicts as { volume, id, node, saved } (`${volume} ${id}`)}
      <p>
        {(saved ? t.conflictSaved : t.conflictAwaited)(session.name, node)}
        <a href={href('volumes', undefined, { volume: `${session.owner}/${volume}` })}>
          {t.showConflict(volume, id)}
        </a>
      </p>
    {/each}
    {#each results as result, at (at)}<p><strong>{result}</strong></p>{/each}
  </div>
  {#if sentBytes !== undefined}{t.restoringFiles(bytes(sentBytes))}
  {:else if session.state === 'ready' && conflicts.some(({ saved }) => saved)}
    <Button small kind="primary" onclick={() => void restore()}>{t.restoreFiles}</Button>
  {/if}
</div>

<style>
  .conflicts {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: 1rem;
    margin-bottom: var(--gap);
    padding: 0.6rem 1rem;
    border-radius: var(--radius);
    background: var(--warn-soft);
  }
  a {
    text-decoration: underline;
  }
</style>
