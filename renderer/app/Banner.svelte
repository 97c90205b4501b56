<script lang="ts">
  import CloudOff from '@lucide/svelte/icons/cloud-off'
  import TriangleAlert from '@lucide/svelte/icons/triangle-alert'
  import { t as apiTexts } from '../messages/api.ts'
  import { t } from '../messages/app.ts'
  import { clock } from '../state/clock.svelte.ts'
  import { duration } from '../ui/format.ts'
  import RichText from '../ui/RichText.svelte'
  import { getConsole } from './context.ts'

  const { cluster, login } = getConsole()
  const others = $derived(
    // Member addresses are HTTPS ports, so link to other agents' consoles only from an HTTPS page.
    location.protocol === 'https:'
      ? (cluster.info?.members ?? []).filter(
          (member) => member.address !== location.host && !member.tie_breaker,
        )
      : [],
  )
  const since = (at: number | undefined) =>
    at === undefined ? '' : duration(new Date(at).toISOString(), null, clock.now)
  const age = $derived(since(cluster.asOf))
  /** The voters that are unreachable. */
  const missing = $derived(
    (cluster.info?.members ?? []).filter(({ role, reachable }) => role === 'voter' && reachable === false),
  )
  function withAge({ name, node }: (typeof missing)[number]): string {
    const at = cluster.node(node)?.usage?.at
    return `${name} (${at ? t.lastSeen(since(Date.parse(at))) : t.neverSeen})`
  }
</script>

{#if cluster.connection === 'lost'}
  <div class="banner" role="alert">
    <CloudOff size={16} />
    <p>
      <RichText text={t.agentUnreachable(since(cluster.silentSince))} />
      {#if others.length}
        {t.otherAgents}
        {#each others as member (member.member)}
          <a href="https://{member.address}" target="_blank" rel="noreferrer">{member.name}</a>
        {/each}
      {:else}
        {t.anyOther}
      {/if}
    </p>
  </div>
{:else if cluster.withoutLeader}
  <div class="banner" role="alert">
    <TriangleAlert size={16} />
    <p>
      <RichText
        text={(login.isAdmin ? t.noLeader(cluster.info?.voters) : t.unavailable) +
          (age ? t.asOf(age) : t.noAge)}
      />
      {#if missing.length && login.isAdmin}
        {t.missing}
        {missing.map(withAge).join(', ')}<br />
        <RichText text={apiTexts.waysOut((cluster.info?.voters ?? 1) < 3)} />
      {:else if missing.length}
        {apiTexts.nodesMissing(missing.map(({ name }) => name).join(', '))}
      {/if}
    </p>
  </div>
{/if}

<style>
  .banner {
    display: flex;
    gap: 0.625rem;
    padding: 0.55rem 1.75rem;
    background: var(--bad-soft);
    border-bottom: 1px solid color-mix(in oklab, var(--bad) 30%, transparent);
    color: var(--bad);
  }
  a {
    margin-inline-end: 0.4rem;
    color: inherit;
    text-decoration: underline;
  }
  .banner :global(svg) {
    margin-top: 0.12rem;
  }
</style>
