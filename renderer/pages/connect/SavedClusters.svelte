<script lang="ts">
  import type { Connection } from '../../../main/bridge/contract.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { t } from '../../messages/connect.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'

  let { connections = $bindable() }: { connections: readonly Connection[] } = $props()

  async function use(id: string) {
    const { starts } = await askDesktop('connections.use', { id })
    // If the local cluster is still starting, the connect page shows its progress and then opens it.
    location.replace(starts ? '/connect?open' : '/')
  }
  async function forget(id: string) {
    connections = (await askDesktop('connections.remove', { id })).connections
  }
</script>

<Card title={t.savedClusters}>
  <ul>
    {#each connections as { id, name, addresses } (id)}
      <li>
        <span><strong>{name}</strong> <small>{addresses[0]?.replace(/^https?:\/\//, '')}</small></span>
        <Button kind="quiet" small onclick={() => void forget(id)}>
          <span aria-hidden="true">{t.forget}</span><span class="visually-hidden">{t.forgetThat(name)}</span>
        </Button>
        <Button kind="primary" small onclick={() => void use(id)}>
          <span aria-hidden="true">{t.open}</span><span class="visually-hidden">{t.openThat(name)}</span>
        </Button>
      </li>
    {/each}
  </ul>
</Card>

<style>
  ul {
    display: grid;
    gap: 0.5rem;
  }
  li {
    display: flex;
    align-items: center;
    gap: 0.5rem;
  }
  li > span {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
  }
  small {
    margin-inline-start: 0.35rem;
    color: var(--text-3);
  }
</style>
