<script lang="ts">
  import type { HostView } from '../../../main/bridge/hosts.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { checkNames, t } from '../../messages/hosts.ts'
  import { words } from '../../messages/words.ts'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import CleanHost from './CleanHost.svelte'
  import CheckLine from './CheckLine.svelte'
  import HostQuestion from './HostQuestion.svelte'
  import { isBlocked, isPartlyInstalled } from './hosts.ts'
  import InstallSteps from './InstallSteps.svelte'
  import RemoveHost from './RemoveHost.svelte'
  import HostErrorView from './HostErrorView.svelte'

  interface Props {
    host: HostView
    waits: boolean
    /** The host that makes the cluster, or made it. */
    founder: string | null
  }
  const { host, waits, founder }: Props = $props()
  const { target, phase } = $derived(host)
  const all = Object.keys(checkNames).length
  const blocked = $derived(isBlocked(host))
  const word = $derived(phase === 'ready' && blocked ? t.notReady : t[phase])
  const tones = { ready: 'good', done: 'good', asking: 'accent', stopped: 'bad' } as const
  const tone = $derived(
    phase === 'ready' && blocked ? 'bad' : phase in tones ? tones[phase as keyof typeof tones] : 'neutral',
  )
  const installs = $derived(
    ['installing', 'done'].includes(phase) || (phase !== 'ready' && host.steps.length > 0),
  )
  const at = $derived({ target })
</script>

<section class="host" aria-label={target}>
  <header>
    <h2 class="mono">{target}</h2>
    <Badge {tone}>{phase === 'checking' ? t.ofChecks(host.checks.length, all) : word}</Badge>
    {#if !['installing', 'done', 'cleaning'].includes(phase)}
      <RemoveHost {target} isPartlyInstalled={isPartlyInstalled(host, founder)} />
    {/if}
  </header>
  {#if host.cluster && target !== founder}<p class="joins">{t.joins(host.cluster.name)}</p>{/if}
  {#if host.question}<HostQuestion {target} question={host.question} />{/if}
  {#if host.failure}<HostErrorView failure={host.failure} />{/if}
  {#if phase === 'stopped'}
    <div class="toolbar">
      <Button kind="primary" onclick={() => void askDesktop('hosts.retry', at)}>{words.retry}</Button>
      {#if host.failure?.code === 'other_cluster'}<CleanHost {target} />{/if}
    </div>
  {/if}
  {#if installs}
    <InstallSteps {host} {waits} />
  {:else if host.checks.length}
    <ul aria-label={t.checks}>
      {#each host.checks as check (check.id)}
        <CheckLine
          {target}
          {check}
          busy={host.busy.includes(check.id)}
          ignored={host.ignored.includes(check.id)}
        />
      {/each}
    </ul>
  {/if}
  {#if host.lines.length}
    <details>
      <summary>{t.output}</summary>
      <pre>{host.lines.join('\n')}</pre>
    </details>
  {/if}
</section>

<style>
  .host {
    display: grid;
    align-content: start;
    gap: 0.75rem;
    min-width: 0;
    padding: 1rem;
    border: 1px solid var(--line);
    border-radius: var(--radius);
    background: var(--surface);
    box-shadow: var(--shadow);
  }
  header {
    display: flex;
    align-items: center;
    gap: 0.5rem;
  }
  h2 {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
    font-size: var(--size-m);
  }
  .joins {
    color: var(--text-2);
  }
  summary {
    cursor: pointer;
    color: var(--text-2);
  }
  pre {
    max-height: 14rem;
    margin-top: 0.4rem;
    padding: 0.5rem;
    overflow: auto;
    border-radius: var(--radius-s);
    background: var(--sunken);
    font-size: var(--size-s);
    white-space: pre-wrap;
    overflow-wrap: anywhere;
  }
</style>
