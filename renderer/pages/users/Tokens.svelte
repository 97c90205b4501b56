<script lang="ts">
  import KeyRound from '@lucide/svelte/icons/key-round'
  import type { Token } from '../../../contract/cluster/users.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import Badge from '../../ui/Badge.svelte'
  import List from '../../ui/List.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'
  import OneTimeDialog from './OneTimeDialog.svelte'
  import { scopesText, tokenTitle } from './users.ts'
  import TokenDialog from './TokenDialog.svelte'

  const { api, notices } = getConsole()
  const reading = new Reading(
    async () => (await api.call('tokens.list', { query: { page_size: 1000 } })).items,
  )
  let once = $state<string>()
  const columns: Column<Token>[] = [
    { key: 'name', title: t.token, cell: name, grow: true },
    { key: 'may', title: t.scopes, text: ({ scopes }) => scopesText(scopes) },
    { key: 'used', title: t.lastUsed, cell: used },
    { key: 'until', title: t.expires, cell: until },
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
{#snippet used({ last_used_at: at, address }: Token)}
  {#if at}<Time {at} />{#if address}<small>{t.from(address)}</small>{/if}{:else}{t.never}{/if}
{/snippet}
{#snippet until({ expires_at }: Token)}<Time at={expires_at} />{/snippet}
{#snippet actions(token: Token)}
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

<List
  label={t.yourTokens}
  {reading}
  {columns}
  key={(token) => token.id}
  hint={t.tokensHint}
  empty={t.noTokens}
  command="submarine account token create ci --scope '*:read' --days 30"
  icon={KeyRound}
  follows="token"
  create={t.newToken}
  {actions}
>
  {#snippet form(close)}<TokenDialog made={(token) => (once = token)} {close} />{/snippet}
</List>
{#if once}
  <OneTimeDialog
    title={t.yourNewToken}
    secret={once}
    what={t.tokenCopied}
    note={t.tokenNote}
    close={() => (once = undefined)}
  />
{/if}
