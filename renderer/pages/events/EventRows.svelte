<script lang="ts">
  import type { Event } from '../../../contract/api/objects.ts'
  import { getConsole } from '../../app/context.ts'
  import { clock } from '../../state/clock.svelte.ts'
  import { sentence } from '../../ui/sentence.ts'
  import Time from '../../ui/Time.svelte'
  import { actorName, told, toneOf, withLocalTimes } from './events.ts'
  import { localized } from '../../messages/localized.ts'

  interface Props {
    events: readonly Event[]
    brief?: boolean
  }
  const { events, brief = false }: Props = $props()
  const { cluster } = getConsole()

  /** The experiment's own page has the advice, as a button where it can. */
  const withoutHint = (event: Event) => localized(event).replace(/ Hint: .*|提示：.*/s, '')
</script>

<ol class={{ brief }}>
  {#each events as event (event.id)}
    {const said = $derived(told(event, cluster))}
    <li>
      <span class="time"><Time at={event.at} relative={brief} /></span>
      <i class={toneOf(event)}></i>
      <div class="what">
        <p>
          {#if said}{said.before}<a href={said.at}>{said.name}</a>{withLocalTimes(
              said.after,
              clock.now,
            )}{:else}{withLocalTimes(brief ? withoutHint(event) : localized(event), clock.now)}{/if}
        </p>
        {#if event.reason && !event.message.includes(event.reason.message)}<p class="reason">
            {sentence(event.reason)}
          </p>{/if}
      </div>
      {#if !brief}<span class="code"><code>{event.code}</code></span><span class="actor">
          {actorName(event.actor, cluster)}
        </span>{/if}
    </li>
  {/each}
</ol>

<style>
  li {
    display: grid;
    grid-template-columns: 7rem 0.5rem minmax(0, 1fr) auto minmax(5rem, auto);
    gap: 0.875rem;
    align-items: baseline;
    padding: calc(var(--cell) + 0.15rem) 1rem;
    border-bottom: 1px solid var(--line);
  }
  li:last-child {
    border-bottom: 0;
  }
  .brief {
    padding-bottom: 0.6rem;
  }
  .brief li {
    grid-template-columns: 0.5rem minmax(0, 1fr) auto;
    gap: 0.625rem;
    padding-block: 0.35rem;
    border: 0;
  }
  .brief .time {
    order: 1;
    font-size: var(--size-s);
  }
  .time,
  .code,
  .actor,
  .reason {
    color: var(--text-3);
  }
  .actor {
    text-align: end;
  }
  .what {
    overflow-wrap: anywhere;
  }
  /* Colour alone is not enough to identify a link within text. */
  .what a {
    text-decoration: underline;
    text-decoration-color: color-mix(in oklab, currentcolor 45%, transparent);
    text-underline-offset: 2px;
  }
  .brief .what p {
    display: -webkit-box;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 2;
    line-clamp: 2;
    overflow: hidden;
  }
  i {
    align-self: start;
    width: 7px;
    height: 7px;
    margin-top: 0.4rem;
    border-radius: 50%;
    background: var(--line-strong);
  }
  i.good {
    background: var(--good-fill);
  }
  i.bad {
    background: var(--bad-fill);
  }
  i.busy {
    background: var(--accent);
  }
  @media (width < 1100px) {
    li {
      grid-template-columns: 8.5rem 0.5rem minmax(0, 1fr);
    }
    .code,
    .actor {
      display: none;
    }
  }
</style>
