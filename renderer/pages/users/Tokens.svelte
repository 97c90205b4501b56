<script lang="ts">
  import KeyRound from '@lucide/svelte/icons/key-round'
  import type { Token, User } from '../../../contract/cluster/users.ts'
  import { onUrlAction } from '../../app/url-action.svelte.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Badge from '../../ui/Badge.svelte'
  import Button from '../../ui/Button.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import OneTimeDialog from './OneTimeDialog.svelte'
  import { scopesText, tokenTitle } from './users.ts'
  import TokenDialog from './TokenDialog.svelte'

  const { me: _ }: { me: User | undefined } = $props()
  const { api, notices } = getConsole()
  const reading = new Reading(
    async () => (await api.call('tokens.list', { query: { page_size: 1000 } })).items,
  )
  let making = $state(false)
  let once = $state<string>()
  onUrlAction({ new: () => (making = true) })
  const columns: Column<Token>[] = [
    { key: 'name', title: t.token, cell: name, grow: true },
    { key: 'may', title: t.scopes, cell: may },
    { key: 'used', title: t.lastUsed, cell: used },
    { key: 'until', title: t.expires, cell: until },
    { key: 'do', title: t.revoke, cell: end, quiet: true, end: true },
  ]

  async function finish({ id }: Token) {
    try {
      await api.call('tokens.delete', { params: { token: id } })
    } catch (error) {
      notices.bad(t.notRevoked, error)
    }
    await reading.refresh()
  }
</script>

{#snippet name(token: Token)}
  {tokenTitle(token)}
  {#if token.current}<Badge tone="accent">{t.currentLogin}</Badge>{:else if token.kind === 'login'}<Badge
      >{t.login}</Badge
    >{/if}
{/snippet}
{#snippet may({ scopes }: Token)}{scopesText(scopes)}{/snippet}
{#snippet used({ last_used_at: at, address }: Token)}
  {#if at}<Time {at} />{#if address}<small>{t.from(address)}</small>{/if}{:else}{t.never}{/if}
{/snippet}
{#snippet until({ expires_at }: Token)}<Time at={expires_at} />{/snippet}
{#snippet end(token: Token)}
  {#if !token.current}
    <ConfirmButton
      verb={t.revoke}
      label={`${t.revoke} ${tokenTitle(token)} (${token.id})`}
      title={t.revokeTitle(tokenTitle(token))}
      effect={t.revokeEffect}
      act={() => finish(token)}
    />
  {/if}
{/snippet}

{#snippet add()}<Button onclick={() => (making = true)}>{t.newToken}</Button>{/snippet}
<List
  label={t.yourTokens}
  {reading}
  what={t.readingTokens}
  {columns}
  key={(token) => token.id}
  hint={t.tokensHint}
  empty={t.noTokens}
  command="submarine token create ci --scope '*:read' --days 30"
  icon={KeyRound}
  {add}
  follows="token"
/>
{#if making}
  <TokenDialog
    made={(token) => (once = token)}
    close={() => {
      making = false
      void reading.refresh()
    }}
  />
{/if}
{#if once}
  <OneTimeDialog
    title={t.yourNewToken}
    secret={once}
    what={t.tokenCopied}
    note={t.tokenNote}
    close={() => (once = undefined)}
  />
{/if}
