<script lang="ts">
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import type { Protection } from '../../../main/bridge/contract.ts'
  import { problemFrom } from '../../api/client.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { t } from '../../messages/connect.ts'
  import Button from '../../ui/Button.svelte'
  import Field from '../../ui/Field.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'

  let protection = $state<Protection>()
  let passphrase = $state('')
  let problem = $state.raw<ProblemError>()
  void askDesktop('vault.state', {}).then((found) => (protection = found.protection))

  async function give(event: SubmitEvent) {
    event.preventDefault()
    const wasLocked = protection === 'locked'
    problem = undefined
    try {
      protection = (await askDesktop(wasLocked ? 'vault.unlock' : 'vault.protect', { passphrase })).protection
      const { connections } = await askDesktop('connections.list', {})
      if (wasLocked && connections.some(({ current }) => current)) location.replace('/')
    } catch (error) {
      problem = problemFrom(error)
    }
    passphrase = ''
  }

  const forget = async () => (protection = (await askDesktop('vault.forget', {})).protection)
</script>

{#if protection}
  <section aria-label={t.logins}>
    <p>{t[protection]}</p>
    {#if protection === 'locked' || protection === 'none'}
      <form onsubmit={give}>
        <Field label={t.passphraseField}>
          {#snippet children(control)}
            <input
              {...control}
              bind:value={passphrase}
              type="password"
              required
              minlength="8"
              autocomplete="off"
            />
          {/snippet}
        </Field>
        <Button type="submit">{protection === 'locked' ? t.unlock : t.saveLogins}</Button>
      </form>
    {/if}
    {#if problem}<ProblemView {problem} />{/if}
    {#if protection === 'locked' || protection === 'passphrase'}
      <div><Button kind="quiet" small onclick={() => void forget()}>{t.forgetAll}</Button></div>
    {/if}
  </section>
{/if}

<style>
  section {
    display: grid;
    gap: 0.5rem;
  }
  form {
    display: flex;
    flex-wrap: wrap;
    align-items: end;
    gap: 0.5rem;
  }
</style>
