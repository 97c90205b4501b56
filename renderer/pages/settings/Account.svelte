<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/settings.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import RichText from '../../ui/RichText.svelte'
  import PasswordDialog from './PasswordDialog.svelte'

  const { login, notices } = getConsole()
  let changing = $state(false)
</script>

<Card title={t.account}>
  <p><RichText text={t.loggedInAs} user={login.user} /></p>
  <div class="buttons">
    <!-- Other users change their password at their identity provider. -->
    {#if login.me?.source === 'local'}
      <Button onclick={() => (changing = true)}>{t.changePassword}</Button>
    {/if}
    <Button
      onclick={() => void login.logOut().catch((error: unknown) => notices.bad(words.notLoggedOut, error))}
    >
      {words.logOut}
    </Button>
  </div>
</Card>
{#if changing}<PasswordDialog close={() => (changing = false)} />{/if}

<style>
  .buttons {
    display: flex;
    flex-wrap: wrap;
    gap: 0.5rem;
    margin-top: var(--gap);
  }
</style>
