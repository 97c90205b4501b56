<script lang="ts">
  import { t } from '../../messages/settings.ts'
  import Card from '../../ui/Card.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'

  // In the desktop app the page's own origin is no address that a terminal could reach.
  const address = location.protocol.startsWith('http') ? location.origin : 'https://HOST:7460'
  const lines = [
    { does: t.logIn, text: `submarine login ${address}` },
    {
      does: t.runCommand,
      text: 'submarine run --gpu 1 -- python train.py',
    },
    { does: t.listResources, text: 'submarine node list\nsubmarine experiment list' },
  ]
</script>

<Card title={t.fromTerminal}>
  <ul>
    {#each lines as { does, text } (text)}
      <li>
        <p>{does}</p>
        <div class="code">
          <pre>{text}</pre>
          <CopyButton {text} what={t.command} />
        </div>
      </li>
    {/each}
  </ul>
</Card>

<style>
  ul {
    display: grid;
    gap: 0.875rem;
  }
  p {
    margin-bottom: 0.3rem;
    color: var(--text-2);
  }
  .code {
    display: flex;
    align-items: center;
    justify-content: space-between;
    padding: 0.4rem 0.4rem 0.4rem 0.75rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
  }
  pre {
    overflow-x: auto;
    line-height: 1.6;
  }
</style>
