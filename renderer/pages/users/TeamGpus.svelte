<script lang="ts">
  import type { QuotaUse } from '../../../contract/cluster/queues.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/users.ts'
  import Meter from '../../ui/Meter.svelte'

  /** Shows a team's GPU usage against its quota, if it has one. */
  const { quota }: { quota: QuotaUse | undefined } = $props()
  const used = $derived(quota?.use?.gpu ?? 0)
  const sure = $derived(quota?.guaranteed_gpu ?? 0)
  const most = $derived(quota?.limits.gpu ?? null)
  const whole = $derived(Math.max(most ?? sure, used, 1))
</script>

{#if quota && (sure || most !== null)}
  <div>
    <Meter
      slim
      bare
      label={t.gpus}
      value={used / whole}
      reserved={sure < whole ? sure / whole : null}
      text={t.gpusInUse(used, sure, most)}
      {...quota.borrowed_gpu ? { title: t.borrowedGpus(quota.borrowed_gpu) } : {}}
    />
  </div>
{:else}<a href={href('quotas', undefined, { do: 'new' })}>{t.noQuota}</a>{/if}

<style>
  div {
    min-width: 11rem;
    padding: 0.25rem 0;
  }
  a {
    color: var(--text-3);
  }
</style>
