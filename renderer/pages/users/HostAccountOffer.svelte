<script lang="ts">
  import type { HostAccount } from '../../../contract/cluster/users.ts'
  import { getConsole } from '../../app/context.ts'
  import { localized, paired } from '../../messages/localized.ts'
  import { t } from '../../messages/users.ts'
  import Button from '../../ui/Button.svelte'

  interface Props {
    name: string
    accept: (uid: number, gids: number[]) => void
  }
  const { name, accept }: Props = $props()
  const { api } = getConsole()
  let account = $state.raw<HostAccount>()

  $effect(() => {
    const user = name
    account = undefined
    if (!user) return undefined
    // The form works without an offer, so a failed lookup is not reported.
    const lookUp = async () => {
      const found = await api.call('users.host_account', { params: { user } }).catch(() => undefined)
      if (user === name) account = found
    }
    const timer = setTimeout(() => void lookUp(), 400)
    return () => clearTimeout(timer)
  })
</script>

<div role="status" hidden={!account?.offer && !account?.notes.length}>
  {#if account?.offer}
    {const { uid, groups } = $derived(account.offer)}
    <p>{t.hostAccount(name, uid, groups.map((group) => `${group.name} (${group.gid})`).join(', '))}</p>
    <Button
      small
      onclick={() =>
        accept(
          uid,
          groups.map(({ gid }) => gid),
        )}
    >
      {t.useHostAccount}
    </Button>
  {/if}
  {#each paired(account?.notes, account?.note_texts) as note, at (at)}
    <p class="muted">{localized(note)}</p>
  {/each}
</div>
