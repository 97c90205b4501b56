<script lang="ts">
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import CircleDashed from '@lucide/svelte/icons/circle-dashed'
  import CircleX from '@lucide/svelte/icons/circle-x'
  import LoaderCircle from '@lucide/svelte/icons/loader-circle'
  import { render } from '../../../contract/messages/hosts.ts'
  import type { HostView } from '../../../main/bridge/hosts.ts'
  import { language } from '../../messages/language.ts'
  import { stepNames, t } from '../../messages/hosts.ts'
  import { bytes } from '../../ui/format.ts'
  import Meter from '../../ui/Meter.svelte'

  /** `waits` is true while the installation waits for the user. */
  const { host, waits }: { host: HostView; waits: boolean } = $props()
  const icons = { running: LoaderCircle, done: CircleCheck, failed: CircleX, later: CircleDashed }
  const steps = $derived(
    Object.entries(stepNames).map(([id, name]) => {
      const found = host.steps.find((step) => step.id === id)
      return { id, name, state: found?.state ?? ('later' as const), detail: found?.detail }
    }),
  )
</script>

<ol>
  {#each steps as { id, name, state, detail } (id)}
    {const Icon = $derived(icons[state])}
    <li class={state} aria-current={state === 'running' ? 'step' : undefined}>
      <span class="icon"><Icon size={15} /></span>
      <div>
        {id === 'member' && waits ? t.waitingForPassword : name}
        {#if detail}<small>{render(detail, language)}</small>{/if}
        {#if id === 'upload' && state === 'running' && host.sent}
          {const { done, total } = $derived(host.sent)}
          <Meter slim bare label={name} value={done / total} text={t.sent(bytes(done), bytes(total))} />
        {/if}
      </div>
    </li>
  {/each}
</ol>

<style>
  li {
    display: grid;
    grid-template-columns: auto minmax(0, 1fr);
    gap: 0.5rem;
    padding: 0.2rem 0;
  }
  .icon {
    margin-top: 0.15rem;
  }
  .later {
    color: var(--text-3);
  }
  .running .icon {
    height: fit-content;
    color: var(--accent);
    animation: spin 0.9s linear infinite;
  }
  .done .icon {
    color: var(--good);
  }
  .failed .icon {
    color: var(--bad);
  }
  small {
    font-size: var(--size-s);
    color: var(--text-3);
    overflow-wrap: anywhere;
  }
</style>
