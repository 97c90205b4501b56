<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/settings.ts'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import Tabs from '../../ui/Tabs.svelte'

  const { api } = getConsole()
  const commands = new Reading(() => api.call('cli.commands', {}))
  void commands.refresh()
  const tabs = [
    { key: 'unix', title: t.unix },
    { key: 'windows', title: t.windows },
  ] as const
  let system = $state<'unix' | 'windows'>(navigator.userAgent.includes('Windows') ? 'windows' : 'unix')
</script>

{#snippet step(does: string, text: string)}
  <p>{does}</p>
  <CodeBlock code={text} />
{/snippet}

<Tabs label={t.operatingSystem} {tabs} current={system} select={(key) => (system = key)}>
  <ol>
    <li>
      {#if commands.problem}
        <ProblemView problem={commands.problem} />
      {:else}
        {@render step(t.installCli, commands.value?.[system] ?? '')}
        <p class="needs">{system === 'unix' ? t.unixNeeds : t.windowsNeeds}</p>
      {/if}
    </li>
    <li>{@render step(t.logIn, 'submarine login')}</li>
    <li>{@render step(t.runCommand, 'submarine run -- python train.py')}</li>
  </ol>
</Tabs>

<style>
  ol {
    display: grid;
    gap: 0.875rem;
  }
  p {
    margin-bottom: 0.3rem;
    color: var(--text-2);
  }
  .needs {
    margin: 0.3rem 0 0;
    font-size: var(--size-s);
  }
</style>
