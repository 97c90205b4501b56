<script lang="ts">
  import { onDestroy, untrack } from 'svelte'
  import type { Code } from '../../contract/data/sources.ts'
  import { download } from '../api/downloads.ts'
  import { getConsole } from '../app/context.ts'
  import { t } from '../messages/code-source.ts'
  import { bytes } from '../ui/format.ts'
  import CodeSource from './CodeSource.svelte'
  import UploadField from './UploadField.svelte'
  import Foldable from '../ui/Foldable.svelte'

  /** The code of a session or an endpoint. `label` and `hint` are for the upload. */
  const { label, hint, initial }: { label: string; hint?: string; initial?: Code } = $props()
  const { api } = getConsole()
  let code = $state.raw<Code | null | undefined>(untrack(() => initial))
  let files = $state<UploadField>()
  let fetched = $state<number>()
  const closed = new AbortController()
  onDestroy(() => closed.abort())

  /** Uploads or fetches the code, and resolves to the field `code`, or to undefined if no files are chosen. */
  export async function resolve(
    storages?: string[],
    recordsOf?: Parameters<UploadField['upload']>[0],
  ): Promise<Code | undefined> {
    if (code?.url === undefined) {
      const upload = await files?.upload(recordsOf)
      return upload ? { upload } : undefined
    }
    if (code.upload) return code
    const progress = { signal: closed.signal, onBytes: (total: number) => (fetched = total) }
    return download(api, { code, storages }, progress).finally(() => (fetched = undefined))
  }
</script>

<Foldable wide isSet={!!code || !!files?.hasFiles()}>
  <div class="stack" style:gap="0.5rem">
    <CodeSource {code} change={(to) => (code = to)}>
      <UploadField {label} {hint} isCode bind:this={files} />
    </CodeSource>
  </div>
</Foldable>
{#if fetched !== undefined}<p role="status">{t.fetching(bytes(fetched))}</p>{/if}
