<script lang="ts">
  import CircleCheck from '@lucide/svelte/icons/circle-check'
  import CircleX from '@lucide/svelte/icons/circle-x'
  import type { IdentityProvider, ProviderCheck } from '../../../contract/cluster/identity.ts'
  import { problemText } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { providers as p } from '../../messages/security.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Dialog from '../../ui/Dialog.svelte'
  import TextField from '../../ui/TextField.svelte'

  const { provider, close }: { provider: IdentityProvider; close: () => void } = $props()
  const { api } = getConsole()
  const isDirectory = $derived(provider.settings.kind === 'ldap')
  let user = $state('')
  let password = $state('')
  let busy = $state(false)
  let found = $state.raw<ProviderCheck>()
  let problem = $state<string>()

  async function check() {
    busy = true
    problem = undefined
    found = undefined
    try {
      const body = { ...(user ? { user } : {}), ...(password ? { password } : {}) }
      found = await api.call('identityProviders.check', { params: { provider: provider.name }, body })
    } catch (error) {
      problem = problemText(error)
    }
    busy = false
  }
</script>

<Dialog open title={p.checkOf(provider.name)} {close}>
  <div class="parts">
    {#if isDirectory}
      <TextField label={p.checkUser} hint={p.checkUserHint} optional bind:value={user} />
      <TextField label={p.checkPassword} optional type="password" bind:value={password} />
    {/if}
    <div aria-live="polite" class="parts">
      {#if found}
        <ul>
          {#each found.steps as { what, ok, message }, at (at)}
            <li class={{ ok }}>
              {#if ok}<CircleCheck size={14} aria-label={p.passed} />{:else}<CircleX
                  size={14}
                  aria-label={p.failed}
                />{/if}
              <span><b>{what}</b> {message}</span>
            </li>
          {/each}
        </ul>
        {#if found.user}
          <p>{p.asUser(found.user.name, found.user.role, found.user.teams.join(', '))}</p>
        {/if}
        {#if found.redirect_uris.length}
          <p>{p.redirects}</p>
          {#each found.redirect_uris as uri (uri)}<code>{uri}</code>{/each}
        {/if}
      {/if}
      {#if problem}<p class="wrong">{problem}</p>{/if}
    </div>
  </div>
  {#snippet actions()}
    <Button onclick={close}>{words.close}</Button>
    <Button kind="primary" {busy} onclick={() => void check()}>{p.check}</Button>
  {/snippet}
</Dialog>

<style>
  .parts,
  ul {
    display: grid;
    gap: 0.5rem;
    margin: 0;
    padding: 0;
    list-style: none;
  }
  li {
    display: grid;
    grid-template-columns: auto 1fr;
    gap: 0.4rem;
    color: var(--bad);
  }
  .ok {
    color: var(--text-2);
  }
  .wrong {
    color: var(--bad);
  }
</style>
