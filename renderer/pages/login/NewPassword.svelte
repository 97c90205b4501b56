<script lang="ts">
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import { problemFrom } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/login.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import RichText from '../../ui/RichText.svelte'
  import TextField from '../../ui/TextField.svelte'

  /** The one-time password, where it was typed just now; empty after the page was opened anew. */
  const { old }: { old: string } = $props()
  const { login, notices } = getConsole()
  let once = $state('')
  let chosen = $state('')
  let again = $state('')
  let busy = $state(false)
  let problem = $state.raw<ProblemError>()
  const short = $derived(chosen !== '' && chosen.length < 10)
  const differs = $derived(again !== '' && again !== chosen)

  async function choose(event: SubmitEvent) {
    event.preventDefault()
    if (chosen.length < 10 || again !== chosen) return
    busy = true
    problem = undefined
    try {
      await login.choosePassword(old || once, chosen)
    } catch (error) {
      problem = problemFrom(error)
    }
    busy = false
  }
</script>

<form onsubmit={choose}>
  {#if problem}<ProblemView {problem} />{/if}
  <p><RichText text={t.oneTime} user={login.user} /></p>
  {#if !old}
    <TextField
      label={t.oneTimePassword}
      bind:value={once}
      type="password"
      autocomplete="current-password"
      required
    />
  {/if}
  <TextField
    label={t.newPassword}
    hint={t.atLeast}
    error={short ? t.tooShort : undefined}
    bind:value={chosen}
    type="password"
    autocomplete="new-password"
    required
    autofocus
  />
  <TextField
    label={t.confirmPassword}
    error={differs ? t.mismatch : undefined}
    bind:value={again}
    type="password"
    autocomplete="new-password"
    required
  />
  <Button kind="primary" type="submit" {busy}>{t.setPassword}</Button>
  <Button onclick={() => login.logOut().catch((error: unknown) => notices.bad(words.notLoggedOut, error))}>
    {words.logOut}
  </Button>
</form>
