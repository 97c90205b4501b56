<script lang="ts">
  import type { CallOutput } from '../../../contract/api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/images.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Confirm from '../../ui/Confirm.svelte'
  import { cleanupLines } from './images.ts'

  const { api, notices } = getConsole()
  /** The dry-run result that the confirmation dialog shows. */
  let found = $state.raw<CallOutput<'images.collect'>>()
  const going = $derived(found ? cleanupLines(found) : [])

  async function collect(dry: boolean) {
    try {
      const done = await api.call('images.collect', { query: dry ? { dry_run: '1' } : {} })
      if (dry) found = done
      else notices.good(t.removedCount(done.engines.length + done.cluster.length))
    } catch (error) {
      notices.bad(t.cleanupFailed, error)
    }
  }
</script>

<Card title={t.retention}>
  <p>{t.protectedImages}</p>
  <div class="toolbar">
    <Button onclick={() => void collect(true)}>{t.cleanUpNow}</Button>
    <Button href={href('config')}>{t.editRetention}</Button>
  </div>
</Card>

<Confirm
  open={found !== undefined}
  title={going.length ? t.removeCount(going.length) : t.nothingToRemove}
  verb={going.length ? words.remove : t.done}
  close={() => (found = undefined)}
  confirm={async () => {
    if (going.length) await collect(false)
  }}
>
  {#if going.length}<ul>
      {#each going as text, at (at)}<li>{text}</li>{/each}
    </ul>
  {:else}{t.nothingToRemoveHint}{/if}
</Confirm>

<style>
  p {
    margin-bottom: 0.8rem;
  }
  ul {
    max-height: 40vh;
    overflow-y: auto;
  }
</style>
