<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/settings.ts'
  import CopyButton from '../../ui/CopyButton.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Tabs from '../../ui/Tabs.svelte'

  const { api } = getConsole()
  const panel = $props.id()
  const commands = new Reading(() => api.call('cli.commands', {}))
  void commands.refresh()
  const tabs = [
    { key: 'unix', title: t.unix },
    { key: 'windows', title: t.windows },
  ] as const
  let system = $state<'unix' | 'windows'>(navigator.userAgent.includes('Windows') ? 'windows' : 'unix')
</script>

{#snippet step(does: string, text: string, what: string)}
  <p>{does}</p>
  <div class="code">
    <pre>{text}</pre>
    <CopyButton {text} {what} />
  </div>
{/snippet}

<Tabs label={t.operatingSystem} {tabs} current={system} select={(key) => (system = key)} {panel} />
<div id={panel} role="tabpanel" aria-label={t[system]}>
  <ol>
    <li>
      {#if commands.problem}
        <ProblemView problem={commands.problem} />
      {:else}
        {@render step(t.installCli, commands.value?.[system] ?? '', t.installCommand)}
        <p class="needs">{system === 'unix' ? t.unixNeeds : t.windowsNeeds}</p>
      {/if}
    </li>
    <li>{@render step(t.logIn, 'submarine login', t.command)}</li>
    <li>{@render step(t.runCommand, 'submarine run --gpu 1 -- python train.py', t.command)}</li>
  </ol>
</div>

<style>
  ol {
    display: grid;
    gap: 0.875rem;
    margin: 0;
    padding: 0;
    list-style: none;
  }
  p {
    margin-bottom: 0.3rem;
    color: var(--text-2);
  }
  .needs {
    margin: 0.3rem 0 0;
    font-size: var(--size-s);
  }
  .code {
    display: grid;
    grid-template-columns: minmax(0, 1fr) auto;
    align-items: center;
    gap: 0.5rem;
    padding: 0.4rem 0.4rem 0.4rem 0.75rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
    color: var(--text);
  }
  pre {
    white-space: pre-wrap;
    overflow-wrap: anywhere;
    line-height: 1.6;
  }
</style>
