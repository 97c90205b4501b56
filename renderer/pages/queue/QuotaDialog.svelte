<script lang="ts">
  import { untrack } from 'svelte'
  import type { QuotaUse } from '../../../contract/cluster/queues.ts'
  import { bytesText } from '../../../contract/workload/spec-to-input.ts'
  import { getConsole } from '../../app/context.ts'
  import { bounds, t } from '../../messages/queue.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { parseLimit, subjectLabel } from './queue.ts'

  interface Props {
    /** The quota to edit, or undefined to create one. */
    quota: QuotaUse | undefined
    close: () => void
  }
  const { quota, close }: Props = $props()
  const { api, notices } = getConsole()
  const text = (value: number | null | undefined) => (value == null ? '' : String(value))
  const size = (value: number | null | undefined) => (value == null ? '' : bytesText(value))
  const before = untrack(() => quota)
  let subject = $state(before?.subject ?? '')
  const limits = $state({
    gpu: text(before?.limits.gpu),
    cpu: text(before?.limits.cpu),
    memory: size(before?.limits.memory),
    disk: size(before?.limits.disk),
    storage: size(before?.limits.storage),
    running: text(before?.limits.running),
    gpu_hours_month: text(before?.limits.gpu_hours_month),
    money_month: text(before?.limits.money_month),
    requests_per_minute: text(before?.limits.requests_per_minute),
    tokens_per_minute: text(before?.limits.tokens_per_minute),
  })
  type Kind = keyof typeof limits
  let guaranteed = $state(text(before?.guaranteed_gpu ?? 0))
  let weight = $state(text(before?.weight ?? 1))

  /** Sizes are written with their unit, which the cluster reads. */
  const isSize = (kind: Kind) => kind === 'memory' || kind === 'disk' || kind === 'storage'
  const wrong = (typed: string) => (Number.isNaN(parseLimit(typed)) ? t.expectedNumber : undefined)
  const kinds = Object.keys(limits) as Kind[]
  const lacking = $derived(
    !subject ||
      [...kinds.filter((kind) => !isSize(kind)).map((kind) => limits[kind]), guaranteed, weight].some(wrong),
  )
  const bound = (kind: Kind) => parseLimit(limits[kind])
  const sized = (kind: Kind) => limits[kind].trim() || null

  async function save(): Promise<string | undefined> {
    await api.call('quotas.put', {
      params: { subject },
      body: {
        limits: {
          gpu: bound('gpu'),
          cpu: bound('cpu'),
          memory: sized('memory'),
          disk: sized('disk'),
          storage: sized('storage'),
          running: bound('running'),
          gpu_hours_month: bound('gpu_hours_month'),
          money_month: bound('money_month'),
          requests_per_minute: bound('requests_per_minute'),
          tokens_per_minute: bound('tokens_per_minute'),
        },
        guaranteed_gpu: parseLimit(guaranteed) ?? 0,
        weight: parseLimit(weight) ?? 1,
      },
    })
    notices.good(t.quotaSaved(subject))
    return undefined
  }
</script>

<FormDialog title={quota ? t.quotaOf(subjectLabel(quota.subject)) : t.newQuota} {close} {save} {lacking}>
  {#if !quota}
    <TextField
      label={t.appliesTo}
      at="/path/subject"
      hint={t.appliesToHint}
      bind:value={subject}
      example="user:ana"
    />
  {/if}
  <fieldset>
    <legend>{t.limits}</legend>
    <p>{t.noLimitHint}</p>
    <div>
      {#each kinds as kind (kind)}
        <Field
          label={bounds[kind]}
          at="/limits/{kind}"
          hint={kind === 'storage' ? t.storageHint : undefined}
          error={isSize(kind) ? undefined : wrong(limits[kind])}
        >
          {#snippet children(control)}
            {#if isSize(kind)}<input {...control} placeholder="512Gi" bind:value={limits[kind]} />
            {:else}<input {...control} inputmode="decimal" bind:value={limits[kind]} />{/if}
          {/snippet}
        </Field>
      {/each}
    </div>
  </fieldset>
  <TextField
    label={t.guaranteedGpus}
    at="/guaranteed_gpu"
    error={wrong(guaranteed)}
    hint={t.guaranteedHint}
    inputmode="numeric"
    bind:value={guaranteed}
  />
  <TextField
    label={t.weight}
    at="/weight"
    error={wrong(weight)}
    hint={t.weightHint}
    inputmode="decimal"
    bind:value={weight}
  />
</FormDialog>

<style>
  legend {
    padding: 0;
    font-weight: 550;
    color: var(--text);
  }
  fieldset div {
    display: grid;
    grid-template-columns: repeat(2, minmax(0, 1fr));
    gap: 0.5rem 0.75rem;
    margin-top: 0.375rem;
  }
  p {
    font-size: var(--size-s);
  }
</style>
