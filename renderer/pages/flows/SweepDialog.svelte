<script lang="ts">
  import type { Document } from '../../../contract/flows/document.ts'
  import { sweepAlgorithms } from '../../../contract/flows/sweep.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import DialogCodeField from '../../kinds/DialogCodeField.svelte'
  import { t } from '../../messages/flows.ts'
  import { words } from '../../messages/words.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { linesOf, runtimeFields, runtimeForm } from './form.ts'
  import RuntimeFields from './RuntimeFields.svelte'

  const { close }: { close: () => void } = $props()
  const { api, router } = getConsole()
  let form = $state({ name: '', command: '', space: '', ...runtimeForm({}) })
  let search = $state({
    metric: '',
    goal: 'minimize',
    algorithm: 'random',
    trials: '',
    parallel: '4',
    hours: '',
    seeds: '',
  })
  let stopsEarly = $state(false)
  let code: DialogCodeField
  const fields = {
    name: { label: words.name },
    command: { label: t.command, hint: t.placeholderHint, rows: 2 },
    space: { label: t.space, at: '/sweep/parameters', hint: t.spaceHint, rows: 3 },
  }
  const searchFields = $derived({
    metric: { label: t.metric, at: `/sweep/${search.goal}`, example: 'val/loss' },
    goal: {
      label: t.goal,
      options: (['minimize', 'maximize'] as const).map((key) => [key, t[key]] as const),
    },
    algorithm: { label: t.algorithm, options: sweepAlgorithms.map((key) => [key, key] as const) },
    trials: {
      label: t.maxTrials,
      at: '/sweep/trials',
      optional: true,
      example: search.algorithm === 'grid' ? '' : '20',
    },
    seeds: { label: t.repeatOver, at: '/sweep/repeat_over', optional: true, example: 'seed' },
    parallel: { label: t.parallel, at: '/sweep/parallel' },
    hours: { label: t.gpuHours, at: '/sweep/max_gpu_hours', optional: true },
  })
  const numberOf = (text: string) => (text.trim() ? Number(text) : undefined)

  async function save(): Promise<undefined> {
    const body: Document = {
      name: form.name.trim(),
      command: form.command,
      ...runtimeFields(form),
      code: await code.resolve(),
      sweep: {
        parameters: linesOf(form.space),
        [search.goal]: search.metric.trim() || undefined,
        algorithm: search.algorithm,
        trials: numberOf(search.trials),
        repeat_over: search.seeds.trim() || undefined,
        parallel: numberOf(search.parallel),
        max_gpu_hours: numberOf(search.hours),
        early_stopping: stopsEarly || undefined,
      },
    }
    const { id } = await api.call('experiments.create', { body })
    router.go(href('experiment', { id }))
  }
</script>

<FormDialog title={t.newSweep} verb={t.run} {close} {save} isEditor>
  <TextFields bind:form {fields} />
  <div class="field-grid">
    <TextFields bind:form={search} fields={searchFields} /><RuntimeFields bind:form />
  </div>
  <label><input type="checkbox" bind:checked={stopsEarly} />{t.earlyStopping}</label>
  <DialogCodeField label={t.code} bind:this={code} />
</FormDialog>
