<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/runs.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import { imageSeriesOf } from './files.ts'
  import ImageSteps from './ImageSteps.svelte'

  const { run, live, library }: { library: string; run: string; live: boolean } = $props()
  const { api } = getConsole()
  const [maxFiles, step] = [10_000, 12]
  let limit = $state(step)
  const reading = new Reading(async () => {
    const paths: string[] = []
    let page_token: string | undefined
    do {
      const page = await api.call('runs.files', {
        params: { run },
        query: { list: 'files', page_size: 1000, page_token },
      })
      paths.push(...page.items.map(({ path }) => path))
      page_token = page.next_page_token ?? undefined
    } while (page_token && paths.length < maxFiles)
    return { series: imageSeriesOf(paths), partial: !!page_token }
  })
  const series = $derived(reading.value?.series ?? [])
  $effect(() => poll(reading, live ? 10_000 : 60_000))
</script>

<Card title={t.images}>
  <div class="stack">
    {#if reading.problem}<ProblemView problem={reading.problem} />{/if}
    {#if series.length}
      <div class="images">
        {#each series.slice(0, limit) as one (one.key)}<ImageSteps {run} {...one} />{/each}
      </div>
    {:else if reading.value}
      <p class="muted">{t.noImages}</p>
      <CodeBlock code="{library}.log_image(key='samples', image=image, step=step)" />
    {/if}
    {#if series.length > limit}
      <p class="muted">
        <Button small onclick={() => (limit += step)}
          >{t.showMore(Math.min(step, series.length - limit))}</Button
        >
      </p>
    {/if}
    {#if reading.value?.partial}<p class="muted">{t.someFiles(maxFiles)}</p>{/if}
  </div>
</Card>

<style>
  .images {
    display: grid;
    grid-template-columns: repeat(auto-fill, minmax(min(20rem, 100%), 1fr));
    gap: 1.25rem 2rem;
  }
</style>
