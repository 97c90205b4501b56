<script lang="ts">
  import { isStorePath } from '../../../contract/cluster/store-path.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/hosts.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import RichText from '../../ui/RichText.svelte'
  import Time from '../../ui/Time.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import RoleChoice from './RoleChoice.svelte'
  import StoreField from './StoreField.svelte'

  const { api } = getConsole()
  let tieBreaker = $state(false)
  let storeDir = $state('')
  const options = $derived(
    tieBreaker ? ' --tie-breaker' : isStorePath(storeDir) ? ` --store-dir ${storeDir}` : '',
  )
  // Create the join token only on request, so that viewing the page leaves no unused token.
  const fresh = new Reading(() => api.call('joinTokens.create', {}))
</script>

<div class="ways">
  <RoleChoice bind:tieBreaker />
  {#if !tieBreaker}<StoreField bind:value={storeDir} />{/if}
  <Card title={t.fromTerminal}>
    <p>{t.fromTerminalWhy}</p>
    <CodeBlock
      code={tieBreaker
        ? 'submarine cluster join --tie-breaker lab@10.0.0.5'
        : `submarine cluster join${options} lab@10.0.0.5 lab@10.0.0.6`}
    />
  </Card>
  <Card title={t.manual}>
    {#if fresh.problem}<ProblemView problem={fresh.problem} />{/if}
    {#if fresh.value}
      {const { token, expires_at } = $derived(fresh.value)}
      {#snippet until()}<Time at={expires_at} />{/snippet}
      <p><RichText text={t.manualSteps} {until} /></p>
      <CodeBlock
        code={[
          'apt install ./submarine-agent_*.deb',
          `echo 'SUBMARINE_FIRST_START="--join ${token}${options}"' >> /etc/submarine/agent.env`,
          'systemctl enable --now submarine',
        ].join('\n')}
      />
    {:else}
      <p>{t.manualHint}</p>
    {/if}
    <div class="next">
      <Button onclick={() => void fresh.refresh()}>{fresh.value ? t.nextToken : t.firstToken}</Button>
    </div>
  </Card>
</div>

<style>
  .ways {
    display: grid;
    gap: 1rem;
    max-width: 52rem;
  }
  p {
    color: var(--text-2);
  }
  .next {
    margin-top: 0.75rem;
  }
</style>
