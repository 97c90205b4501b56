<script lang="ts">
  import { meanLoad, type Timeline } from '../../../contract/cluster/timeline.ts'
  import { t } from '../../messages/timeline.ts'
  import { percent } from '../../ui/format.ts'
  import { hoursText } from './describe.ts'

  interface Props {
    timeline: Timeline
    colorOf: (user: string | null) => string
    highlighted: string | null | undefined
  }
  let { timeline, colorOf, highlighted = $bindable() }: Props = $props()
  const load = $derived(meanLoad(timeline.nodes.flatMap(({ gpus }) => gpus).flatMap((gpu) => gpu.load)))
  // A user without hours in this period has no button that could end the highlight.
  $effect(() => {
    if (!timeline.users.some(({ user }) => user === highlighted)) highlighted = undefined
  })
</script>

<div class="summary number">
  <dl>
    <div>
      <dt class="muted">{t.gpuHours}</dt>
      <dd>{hoursText(timeline.gpu_hours)}</dd>
    </div>
    <div>
      <dt class="muted">{t.meanLoad}</dt>
      <dd>{percent(load)}</dd>
    </div>
  </dl>
  <div class="users" role="group" aria-label={t.highlight}>
    {#each timeline.users as { user, gpu_hours } (user)}
      <button
        type="button"
        aria-pressed={user === highlighted}
        onclick={() => (highlighted = user === highlighted ? undefined : user)}
      >
        <i style:--color={colorOf(user)}></i>{user ?? t.others}
        <span class="muted">{hoursText(gpu_hours)}</span>
      </button>
    {/each}
  </div>
  {#if timeline.missing_gpu_hours}<p>{t.missing(hoursText(timeline.missing_gpu_hours))}</p>{/if}
</div>
