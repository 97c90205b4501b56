<script lang="ts">
  import type { Connection } from '../../../main/bridge/contract.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import LanguageChoice from '../../app/LanguageChoice.svelte'
  import Logo from '../../app/Logo.svelte'
  import { t } from '../../messages/connect.ts'
  import { Preferences } from '../../state/preferences.svelte.ts'
  import Button from '../../ui/Button.svelte'
  import SavedClusters from './SavedClusters.svelte'
  import NewConnection from './NewConnection.svelte'
  import SavedLogins from './SavedLogins.svelte'
  import ThisComputer from './ThisComputer.svelte'
  import ConnectOption from './ConnectOption.svelte'

  // This page renders outside the console shell, because there is no selected cluster or login yet.
  const preferences = new Preferences()
  preferences.apply()
  let connections = $state.raw<readonly Connection[]>([])
  void askDesktop('connections.list', {}).then((found) => (connections = found.connections))
</script>

<svelte:head><title>{t.title} · Submarine</title></svelte:head>

<main>
  <header>
    <Logo size={40} />
    <div>
      <h1>{t.title}</h1>
      <p>{t.intro}</p>
    </div>
    <LanguageChoice {preferences} />
  </header>
  {#if connections.length}<SavedClusters bind:connections />{/if}
  <div class="ways">
    <ConnectOption title={t.connect} why={t.connectWhy}><NewConnection /></ConnectOption>
    <ConnectOption title={t.create} why={t.createWhy}>
      <Button href="/create">{t.createButton}</Button>
    </ConnectOption>
    <ThisComputer />
  </div>
  {#if connections.length}<footer><SavedLogins /></footer>{/if}
</main>

<style>
  main {
    display: grid;
    gap: 1.5rem;
    max-width: 68rem;
    margin-inline: auto;
    padding: clamp(1.5rem, 9vh, 6rem) 1.75rem 2rem;
  }
  header {
    display: grid;
    grid-template-columns: auto 1fr auto;
    align-items: center;
    gap: 1rem;
  }
  header p {
    color: var(--text-2);
  }
  .ways {
    display: grid;
    grid-template-columns: repeat(auto-fit, minmax(min(18rem, 100%), 1fr));
    gap: 1rem;
  }
  footer {
    display: grid;
    gap: 0.75rem;
    font-size: var(--size-s);
    color: var(--text-2);
  }
</style>
