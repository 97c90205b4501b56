<script lang="ts">
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import LanguageChoice from '../../app/LanguageChoice.svelte'
  import Logo from '../../app/Logo.svelte'
  import { t } from '../../messages/login.ts'
  import Button from '../../ui/Button.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import RichText from '../../ui/RichText.svelte'
  import TextField from '../../ui/TextField.svelte'
  import NewPassword from './NewPassword.svelte'
  import { takeStoredProblem } from './stored-problem.ts'
  import TrustCertificate from './TrustCertificate.svelte'
  import ProviderButtons from './ProviderButtons.svelte'

  const { login } = getConsole()
  let user = $state('')
  let password = $state('')
  let busy = $state(false)
  let problem = $state.raw<ProblemError | undefined>(takeStoredProblem())

  async function logIn(event: SubmitEvent) {
    event.preventDefault()
    busy = true
    problem = undefined
    try {
      await login.logIn(user.trim(), password)
    } catch (error) {
      problem = problemFrom(error)
    }
    busy = false
  }
</script>

<svelte:head><title>{t.logIn} · Submarine</title></svelte:head>

<main>
  <div class="box">
    <Logo size={44} />
    <h1>{login.status === 'must-change' ? t.choosePassword : t.logIn}</h1>
    <p class="cluster">
      {#if login.version && login.status !== 'must-change'}
        <RichText text={t.to} cluster={login.version.cluster.name} node={login.version.node.name} />
      {:else}&nbsp;{/if}
    </p>
    {#if login.status === 'must-change'}
      <NewPassword old={password} />
    {:else}
      <form onsubmit={logIn}>
        {#if problem}<ProblemView {problem} />{/if}
        <TextField label={t.userName} bind:value={user} autocomplete="username" required autofocus />
        <TextField
          label={t.password}
          bind:value={password}
          type="password"
          autocomplete="current-password"
          required
        />
        <Button kind="primary" type="submit" {busy}>{t.logIn}</Button>
      </form>
      <ProviderButtons />
    {/if}
    {#if login.status !== 'must-change'}
      <div class="help">
        <h2>{t.firstTime}</h2>
        {#if login.version?.demo}
          <p>{t.demoPassword}</p>
        {:else}
          <p>
            {t.firstPassword}
          </p>
        {/if}
        {#if location.protocol === 'https:' && login.version}<TrustCertificate
            digest={login.version.ca_sha256}
          />{/if}
      </div>
    {/if}
    <LanguageChoice />
  </div>
</main>

<style>
  main {
    display: grid;
    place-items: center;
    min-height: 100vh;
    padding: 1.5rem;
    background:
      radial-gradient(
        60rem 32rem at 50% -12rem,
        light-dark(oklch(0.93 0.04 232), oklch(0.27 0.05 240)),
        transparent
      ),
      var(--bg);
  }
  .box {
    width: min(23rem, 100%);
  }
  h1 {
    margin-top: 1.125rem;
  }
  .cluster {
    color: var(--text-2);
  }
  .box :global(form) {
    display: grid;
    gap: 1rem;
    margin: 1.25rem 0 1.5rem;
    padding: 1.25rem;
    border: 1px solid var(--line);
    border-radius: 12px;
    background: var(--surface);
    box-shadow: var(--shadow);
  }
  .help {
    padding-inline: 0.25rem;
    font-size: var(--size-s);
    color: var(--text-2);
  }
  .help h2 {
    font-size: inherit;
    color: var(--text);
  }
</style>
