<script lang="ts">
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import CircleX from '@lucide/svelte/icons/circle-x'
  import Info from '@lucide/svelte/icons/info'
  import TriangleAlert from '@lucide/svelte/icons/triangle-alert'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/overview.ts'
  import Card from '../../ui/Card.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import RichText from '../../ui/RichText.svelte'
  import { clusterProblems } from './problems.ts'
  import { accept } from './accept.ts'

  const shell = getConsole()
  const { api, cluster, login } = shell
  const replication = new Reading(() => api.call('cluster.replication', { query: { consistency: 'local' } }))
  $effect(() => poll(replication, 5000))
  const icons = { bad: CircleX, warn: TriangleAlert, info: Info }
  const found = $derived(
    clusterProblems(
      cluster.nodes,
      cluster.info,
      {
        isAdmin: login.isAdmin,
        demo: login.version?.demo ?? false,
      },
      replication.value,
    ),
  )
</script>

<Card title={t.health}>
  {#if found.length}
    <ul>
      {#each found as { key, tone, text, verb, at, risk } (key)}
        {const Icon = $derived(icons[tone])}
        <li>
          <span class={tone}><Icon size={15} /></span>
          <span class="text">
            <RichText {text} />
            <span class="verbs">
              {#if verb}<a href={at} aria-label="{verb}: {text}">{verb}</a>{/if}
              {#if risk}<button
                  type="button"
                  aria-label="{t.accept}: {text}"
                  onclick={() => void accept(shell, risk)}
                >
                  {t.accept}
                </button>{/if}
            </span>
          </span>
        </li>
      {/each}
    </ul>
  {:else if cluster.withoutLeader || cluster.connection === 'lost'}
    <p>{t.unavailable}</p>
  {:else}
    <p><CircleCheck size={15} />{t.healthy}</p>
  {/if}
</Card>

<style>
  .verbs {
    display: flex;
    gap: 1rem;
  }
  button {
    color: var(--text-2);
  }
  ul {
    display: grid;
    gap: 0.5rem;
  }
  li {
    display: flex;
    align-items: baseline;
    gap: 0.5rem;
  }
  li > span:first-child {
    align-self: start;
    padding-top: 0.15rem;
  }
  .text {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
  }
  .bad {
    color: var(--bad);
  }
  .info {
    color: var(--accent);
  }
  .info + .text {
    color: var(--text-2);
  }
  .warn {
    color: var(--warn);
  }
  a {
    font-weight: 530;
    white-space: nowrap;
  }
  p {
    display: flex;
    align-items: center;
    gap: 0.5rem;
    color: var(--text-2);
  }
  p :global(svg) {
    color: var(--good);
  }
</style>
