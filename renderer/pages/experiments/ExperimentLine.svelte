<script lang="ts">
  import type { Experiment } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/experiments.ts'
  import { t as flows } from '../../messages/flows.ts'
  import CopyButton from '../../ui/CopyButton.svelte'
  import Duration from '../../ui/Duration.svelte'
  import RichText from '../../ui/RichText.svelte'
  import Time from '../../ui/Time.svelte'
  import { progressText } from '../flows/progress.ts'
  import { nodesOf } from './experiments.ts'
  import OomBadge from './OomBadge.svelte'
  import Tags from './Tags.svelte'
  import { lastSafeCopy } from '../../../contract/workload/tasks.ts'
  import { t as steps } from '../../messages/steps.ts'
  import { isJob } from './actions.ts'

  const { experiment }: { experiment: Experiment } = $props()
  const { cluster } = getConsole()
  const names = $derived(nodesOf(experiment).map((id) => cluster.nodeName(id) ?? id))
  const earlier = $derived(
    cluster.experiments
      .filter(({ name, owner, parent }) => name === experiment.name && owner === experiment.owner && !parent)
      .filter(
        ({ created_at, started_at }) => started_at && created_at < experiment.created_at && isJob(experiment),
      )
      .slice(0, 4)
      .map(({ id }) => id)
      .reverse(),
  )
  const safeCopy = $derived(lastSafeCopy(experiment.tasks))
  // Tasks can start at different times, so the latest start determines the deadline.
  const endsBy = $derived.by(() => {
    const limit = experiment.limit_seconds
    const running = experiment.tasks.filter(
      ({ state, saving, suspended }) => state === 'Running' && !saving && !suspended,
    )
    const starts = running.flatMap(({ started_at }) => (started_at ? Date.parse(started_at) : []))
    return limit && starts.length ? new Date(Math.max(...starts) + limit * 1000).toISOString() : undefined
  })
</script>

<ul class="line">
  <li><span class="mono">{experiment.id}</span><CopyButton text={experiment.id} what={t.experimentId} /></li>
  <li>{experiment.owner}</li>
  {#if experiment.quota_team}<li>{t.quotaOfTeam(experiment.quota_team)}</li>{/if}
  {#if experiment.parent}
    {const id = $derived(experiment.parent)}
    <li>
      <RichText text={flows.partOf}>
        {#snippet parent()}<a href={href('experiment', { id })}>
            {cluster.experiment(id)?.name ?? id}
          </a>{/snippet}
      </RichText>
    </li>
  {/if}
  {#if experiment.progress}<li>{progressText(experiment)}</li>{/if}
  <li>
    <RichText text={t.submittedWhen}>
      {#snippet when()}<Time at={experiment.created_at} relative />{/snippet}
    </RichText>
  </li>
  {#if experiment.started_at}
    <li>
      <RichText text={experiment.finished_at ? t.ranFor : t.runningFor}>
        {#snippet span()}<Duration from={experiment.started_at} to={experiment.finished_at} />{/snippet}
      </RichText>
    </li>
  {/if}
  {#if endsBy}
    <li>
      <RichText text={t.endsBy}>{#snippet when()}<Time at={endsBy} />{/snippet}</RichText>
    </li>
  {/if}
  {#if experiment.spec.cluster}
    <li><RichText text={t.on} nodes={experiment.spec.cluster} /></li>
  {:else if names.length}
    <li>
      <RichText text={t.on}>
        {#snippet nodes()}
          {#each names as name, at (name)}{at ? ', ' : ''}<a href={href('node', { name })}>{name}</a>{/each}
        {/snippet}
      </RichText>
    </li>
  {/if}
  {#if safeCopy}
    <li title={t.safeCopyWhy}>
      <RichText text={t.safeCopy}>{#snippet when()}<Time at={safeCopy} relative />{/snippet}</RichText>
    </li>
  {:else if safeCopy === null}<li>{t.noSafeCopy}</li>{/if}
  {#if earlier.length}
    <li>
      <a href={href('compare', undefined, { ids: [...earlier, experiment.id].join() })}>
        {steps.compareEarlier}
      </a>
    </li>
  {/if}
  {#if experiment.oom_killed}<li><OomBadge of={experiment} /></li>{/if}
  {#if experiment.spec.tags.length}<li><Tags tags={experiment.spec.tags} most={6} /></li>{/if}
</ul>

<style>
  .line {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.1rem 1rem;
    min-height: 1.75rem;
    margin-top: 0.25rem;
    color: var(--text-2);
  }
</style>
