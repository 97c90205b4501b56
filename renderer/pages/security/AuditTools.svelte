<script lang="ts">
  import Download from '@lucide/svelte/icons/download'
  import Link2 from '@lucide/svelte/icons/link-2'
  import { urlOf } from '../../../contract/api/client.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import { getConsole } from '../../app/context.ts'
  import { auditLog as a } from '../../messages/security.ts'
  import { t } from '../../messages/security.ts'
  import Button from '../../ui/Button.svelte'
  import { verifyExport } from './verify.ts'
  import type { AuditQuery } from '../../../contract/api/audit.ts'

  /** The export has the records that match `query`. The check reads all. */
  const { query }: { query: Partial<AuditQuery> } = $props()
  const { api, notices } = getConsole()
  let busy = $state(false)
  let told = $state.raw<{ text: string; isWrong: boolean }>()

  async function verify() {
    busy = true
    told = undefined
    try {
      const { body } = await api.raw('audit.export', {})
      if (!body) return
      const { records, sha256, fault } = await verifyExport(body, (count) => {
        told = { text: a.verifying(count), isWrong: false }
      })
      told =
        fault === undefined
          ? { text: a.intact(records, sha256), isWrong: false }
          : { text: a.broken(fault), isWrong: true }
    } catch (error) {
      notices.bad(t.audit, error)
    } finally {
      busy = false
    }
  }
</script>

<div class="tools">
  <Button icon={Download} href={urlOf(routes['audit.export'], { query })}>{a.save}</Button>
  <Button icon={Link2} {busy} onclick={() => void verify()}>{a.verify}</Button>
  <p aria-live="polite" class={{ wrong: told?.isWrong }}>{told?.text ?? ''}</p>
</div>

<style>
  .tools {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.5rem;
    margin-top: 0.75rem;
  }
  p {
    overflow-wrap: anywhere;
    color: var(--text-2);
  }
  .wrong {
    color: var(--bad);
  }
</style>
