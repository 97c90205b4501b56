<script lang="ts">
  import { onMount } from 'svelte'
  import { routes } from '../../../contract/api/routes.ts'
  import { urlOf } from '../../../contract/api/client.ts'
  import { inDesktop } from '../../api/desktop.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/login.ts'
  import Button from '../../ui/Button.svelte'
  import DeviceLogin from './DeviceLogin.svelte'
  import { Reading } from '../../ui/read.svelte.ts'

  /** Shows a login button for each OpenID Connect provider. LDAP users use the password form. */
  const { api, router } = getConsole()
  const ways = new Reading(async () =>
    (await api.call('identityProviders.public', {})).items.filter(({ kind }) => kind === 'oidc'),
  )
  /** The device login in progress in the desktop app. Each click starts a new one. */
  let chosen = $state.raw<{ readonly name: string; readonly tries: number }>()
  onMount(() => void ways.refresh())
</script>

{#if ways.value?.length}
  <!-- The clicks are those of the links inside, which a keyboard also causes. -->
  <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions -->
  <div
    class="ways"
    role="group"
    aria-label={t.providers}
    onclickcapture={() => inDesktop() || router.remember()}
  >
    {#each ways.value as { name, title } (name)}
      {#if inDesktop()}
        <Button onclick={() => (chosen = { name, tries: (chosen?.tries ?? 0) + 1 })}>
          {t.logInWith(title)}
        </Button>
        {#if chosen?.name === name}{#key chosen.tries}<DeviceLogin {name} {title} />{/key}{/if}
      {:else}
        <Button href={urlOf(routes['login.begin'], { params: { provider: name } })}>
          {t.logInWith(title)}
        </Button>
      {/if}
    {/each}
  </div>
{/if}

<style>
  .ways {
    display: grid;
    gap: 0.5rem;
    margin-bottom: 1.5rem;
  }
</style>
