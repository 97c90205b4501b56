<script lang="ts">
  import Scale from '@lucide/svelte/icons/scale'
  import type { QuotaUse } from '../../../contract/cluster/queues.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/queue.ts'
  import { words } from '../../messages/words.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Button from '../../ui/Button.svelte'
  import { unknown } from '../../ui/format.ts'
  import Meter from '../../ui/Meter.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import QuotaDialog from './QuotaDialog.svelte'
  import { quotaLimits, subjectLabel } from './queue.ts'

  const { api, notices, login } = getConsole()
  const reading = new Reading(async () => (await api.call('quotas.list', {})).items)
  /** What the dialog is open for: a quota, or a new one. */
  let editing = $state.raw<QuotaUse | 'new'>()
  const mayChange = $derived(login.may('quotas.put'))
  onUrlAction({ new: () => (editing = 'new') })
  const columns = $derived<Column<QuotaUse>[]>([
    { key: 'who', title: t.appliesTo, cell: who },
    { key: 'bounds', title: t.limits, cell: bounds, grow: true },
    { key: 'sure', title: t.guaranteed, cell: sure },
    { key: 'weight', title: t.weight, cell: weight, end: true },
    ...(mayChange ? [{ key: 'do', title: words.edit, cell: change, quiet: true, end: true }] : []),
  ])

  async function remove(subject: string) {
    await notices.outcome(
      () => api.call('quotas.delete', { params: { subject } }),
      t.quotaRemoved(subjectLabel(subject)),
      t.quotaNotRemoved,
    )
    await reading.refresh()
  }
  function closed() {
    editing = undefined
    void reading.refresh()
  }
</script>

{#snippet who({ subject }: QuotaUse)}{subjectLabel(subject)}{/snippet}
{#snippet bounds({ limits, use }: QuotaUse)}
  <div class="bounds">
    {#each quotaLimits(limits, use) as { name, used, limit, text } (name)}
      <Meter slim label={name} value={used === null ? null : limit ? used / limit : 1} {text} />
    {:else}{t.noLimits}{/each}
  </div>
{/snippet}
{#snippet sure({ guaranteed_gpu: gpus, borrowed_gpu: borrowed }: QuotaUse)}
  {[...(gpus ? [t.gpus(gpus)] : []), ...(borrowed ? [t.borrowed(borrowed)] : [])].join(', ') || unknown}
{/snippet}
{#snippet weight({ weight: value }: QuotaUse)}{value}{/snippet}
{#snippet change(quota: QuotaUse)}
  {@const title = t.removeQuota(subjectLabel(quota.subject))}
  <span class="actions">
    <Button small label={t.editQuota(subjectLabel(quota.subject))} onclick={() => (editing = quota)}
      >{words.edit}</Button
    >
    <ConfirmButton
      verb={words.remove}
      label={title}
      title="{title}?"
      effect={t.removeQuotaEffect}
      act={() => remove(quota.subject)}
    />
  </span>
{/snippet}

{#snippet add()}<Button onclick={() => (editing = 'new')}>{t.newQuota}</Button>{/snippet}
<List
  label={t.quotas}
  {reading}
  what={t.loadingQuotas}
  {columns}
  key={(quota) => quota.subject}
  hint={t.noQuotasHint}
  empty={t.noQuotas}
  command={mayChange ? "submarine quota set 'user:*' --gpu 4" : undefined}
  icon={Scale}
  add={mayChange ? add : undefined}
  follows="quota"
/>
{#if editing}<QuotaDialog quota={editing === 'new' ? undefined : editing} close={closed} />{/if}

<style>
  .bounds {
    display: grid;
    gap: 0.3rem;
    max-width: 22rem;
    padding: 0.25rem 0;
  }
</style>
