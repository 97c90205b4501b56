<script lang="ts">
  import type { User } from '../../../contract/cluster/users.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import Button from '../../ui/Button.svelte'
  import Confirm from '../../ui/Confirm.svelte'

  interface Props {
    user: User
    /** A new one-time password. */
    made: (password: string) => void
    changed: () => void
  }
  const { user, made, changed }: Props = $props()
  const { api, notices, login } = getConsole()
  let asked = $state<'reset' | 'disable'>()
  const params = $derived({ user: user.name })
  const questions = {
    reset: { verb: t.resetPassword, title: t.resetTitle, text: t.resetEffect },
    disable: { verb: t.disable, title: t.disableTitle, text: t.disableEffect },
  } as const

  async function run(what: 'reset' | 'disable' | 'enable') {
    try {
      if (what === 'reset') made((await api.call('users.reset_password', { params })).one_time_password)
      else await api.call('users.edit', { params, body: { disabled: what === 'disable' } })
    } catch (error) {
      notices.bad(t.notChanged(user.name), error)
    }
    changed()
  }
</script>

{#if user.name !== login.user}
  {#if !user.source || user.source === 'local'}
    <Button small label={t.resetOf(user.name)} onclick={() => (asked = 'reset')}>
      {t.resetPassword}
    </Button>
  {/if}
  {#if user.disabled}
    <Button small label={`${t.enable} ${user.name}`} onclick={() => void run('enable')}>{t.enable}</Button>
  {:else}
    <Button small label={`${t.disable} ${user.name}`} onclick={() => (asked = 'disable')}>{t.disable}</Button>
  {/if}
{/if}
{#if asked}
  {const { verb, title, text } = $derived(questions[asked])}
  <Confirm
    open
    title={title(user.name)}
    {verb}
    close={() => (asked = undefined)}
    confirm={async () => {
      if (asked) await run(asked)
    }}
  >
    {text}
  </Confirm>
{/if}
