<script lang="ts">
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import CircleX from '@lucide/svelte/icons/circle-x'
  import type { ExperimentSummary } from '../../../contract/api/objects.ts'
  import { t } from '../../messages/notices.ts'
  import { words } from '../../messages/words.ts'
  import Problems from '../../pages/overview/Problems.svelte'
  import type { Notice } from '../../state/notices.svelte.ts'
  import Button from '../../ui/Button.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import Status from '../../ui/Status.svelte'
  import Time from '../../ui/Time.svelte'
  import { getConsole } from '../context.ts'
  import { href } from '../routes.ts'

  const { ended, close }: { ended: readonly ExperimentSummary[]; close: () => void } = $props()
  const { notices } = getConsole()
  type Line = { readonly at: number } & (
    { readonly notice: Notice } | { readonly experiment: ExperimentSummary }
  )
  const lines = $derived<Line[]>(
    [
      ...notices.past.map((notice) => ({ at: notice.at, notice })),
      ...ended.map((experiment) => ({ at: Date.parse(experiment.finished_at ?? ''), experiment })),
    ]
      .toSorted((a, b) => b.at - a.at)
      .slice(0, 50),
  )
  /** Closes the list when a link is clicked. */
  const followed = (event: MouseEvent) =>
    event.target instanceof Element && event.target.closest('a') && close()
</script>

<Dialog open title={t.notices} {close}>
  <!-- Keyboard users operate the links and buttons inside. -->
  <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_static_element_interactions -->
  <div class="parts" onclick={followed}>
    <Problems />
    <section aria-label={t.recent}>
      <h3>{t.recent}</h3>
      {#if lines.length}
        <ul>
          {#each lines as line ('notice' in line ? line.notice.id : line.experiment.id)}
            <li>
              {#if 'notice' in line}
                {const { kind, text, hint } = $derived(line.notice)}
                <span class={kind}>
                  {#if kind === 'good'}<CircleCheck size={15} />{:else}<CircleX size={15} />{/if}
                </span>
                <span class="text">
                  {text}{#if hint}<small>{hint}</small>{/if}
                </span>
              {:else}
                {const { id, name, state } = $derived(line.experiment)}
                <Status {state} />
                <a class="text" href={href('experiment', { id })}>{name}</a>
              {/if}
              <Time at={new Date(line.at).toISOString()} relative />
            </li>
          {/each}
        </ul>
      {:else}<p>{t.none}</p>{/if}
    </section>
  </div>
  {#snippet actions()}<Button onclick={close}>{words.close}</Button>{/snippet}
</Dialog>

<style>
  .parts {
    display: grid;
    gap: 1rem;
  }
  h3 {
    margin-bottom: 0.5rem;
  }
  ul {
    display: grid;
    gap: 0.5rem;
    max-height: 40vh;
    overflow: auto;
  }
  li {
    display: flex;
    align-items: baseline;
    gap: 0.5rem;
  }
  .good,
  .bad {
    align-self: start;
    padding-top: 0.15rem;
    color: var(--good);
  }
  .bad {
    color: var(--bad);
  }
  .text {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
  }
  small {
    display: block;
    color: var(--text-2);
  }
  p {
    color: var(--text-2);
  }
</style>
