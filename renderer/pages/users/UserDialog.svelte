<script lang="ts">
  import { allItems } from '../../../contract/api/all-pages.ts'
  import { untrack } from 'svelte'
  import type { User } from '../../../contract/cluster/users.ts'
  import { roles } from '../../../contract/api/permission.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import { roles as roleWords } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import HostAccountOffer from './HostAccountOffer.svelte'
  import { words } from '../../messages/words.ts'
  import MoreOptions from '../../ui/MoreOptions.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { checkFields } from '../../ui/check-fields.ts'
  import { Name } from '../../../contract/grammar/text.ts'
  import { QuotaInput } from '../../../contract/cluster/queues.ts'

  interface Props {
    /** The user to edit, or undefined to create one. */
    user: User | undefined
    /** The one-time password of a new account. */
    made: (name: string, password: string) => void
    close: () => void
  }
  const { user, made, close }: Props = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => user)
  let name = $state(before?.name ?? '')
  let display = $state(before?.display_name ?? '')
  let email = $state(before?.email ?? '')
  let role = $state(before?.role ?? 'member')
  let uid = $state(String(before?.uid ?? ''))
  const hasBadUid = $derived(!/^\d*$/.test(uid.trim()))
  let gids = $state(before?.groups?.join(', ') ?? '')
  const groups = $derived((gids.match(/[^\s,，]+/g) ?? []).map(Number))
  const hasBadGid = $derived(!groups.every(Number.isInteger))

  let team = $state('')
  let gpus = $state('')
  const teams = new Reading(async () =>
    (await allItems((query) => api.call('teams.list', { query }))).map((one) => one.name),
  )
  if (!before) void teams.refresh()
  const isNewTeam = $derived(!!team.trim() && !!teams.value && !teams.value.includes(team.trim()))

  /** The account exists by now, so a failure must not hide its password. */
  async function setUp() {
    const params = { team: team.trim(), user: name }
    const subject = isNewTeam ? `team:${params.team}` : `user:${name}`
    if (isNewTeam) await api.call('teams.put', { params, body: {}, headers: createOnly })
    if (params.team)
      await api.call('teams.set_member', { params, body: { role: role === 'viewer' ? role : 'member' } })
    if (gpus.trim())
      await api.call('quotas.put', { params: { subject }, body: { limits: { gpu: Number(gpus) } } })
  }

  async function save(): Promise<string | undefined> {
    const profile = {
      ...(display || before?.display_name ? { display_name: display } : {}),
      ...(email || before?.email ? { email } : {}),
      ...(uid.trim() && Number(uid) !== before?.uid ? { uid: Number(uid) } : {}),
      ...(groups.length || before?.groups ? { groups } : {}),
    }
    if (before) {
      await api.call('users.edit', { params: { user: name }, body: { role, ...profile } })
      notices.good(t.saved(name))
      return undefined
    }
    if (team.trim()) checkFields(Name, team.trim(), 'team')
    if (gpus.trim()) checkFields(QuotaInput, { limits: { gpu: Number(gpus) } })
    const { one_time_password } = await api.call('users.create', { body: { name, role, ...profile } })
    await setUp().catch((error: unknown) => notices.bad(t.notSetUp(name), error))
    close()
    if (one_time_password !== null) made(name, one_time_password)
    return undefined
  }
</script>

<FormDialog
  title={before ? t.editUser(before.name) : t.newUser}
  {close}
  {save}
  lacking={!name || (!!team.trim() && !teams.value) || !/^\d*$/.test(gpus.trim()) || hasBadUid || hasBadGid}
>
  <div class="form-grid">
    {#if !before}<TextField label={t.userName} at="/name" hint={t.userNameHint} bind:value={name} />{/if}
    <Field label={t.role} hint={t.roleHint}>
      {#snippet children(control)}
        <select {...control} bind:value={role}>
          {#each roles as one (one)}<option value={one}>{roleWords[one]}</option>{/each}
        </select>
      {/snippet}
    </Field>
    {#if !before}
      <TextField
        label={words.team}
        at="/team"
        optional
        hint={isNewTeam ? t.createsTeam : undefined}
        suggestions={teams.value ?? []}
        bind:value={team}
      />
      <TextField
        label={isNewTeam ? t.teamGpuLimit : t.userGpuLimit}
        at="/limits"
        optional
        inputmode="numeric"
        bind:value={gpus}
      />
    {/if}
    <TextField label={t.displayName} at="/display_name" optional bind:value={display} />
    <TextField label={t.email} at="/email" optional bind:value={email} type="email" />
  </div>
  <HostAccountOffer
    {name}
    accept={(found, its) => ([uid, gids] = [String(found), [...new Set([...groups, ...its])].join(', ')])}
  />
  <MoreOptions>
    <TextField
      label={t.uid}
      at="/uid"
      optional
      inputmode="numeric"
      hint={t.uidHint}
      error={hasBadUid ? t.uidInvalid : undefined}
      bind:value={uid}
    />
    <TextField
      label={t.gids}
      at="/groups"
      optional
      hint={t.gidsHint}
      error={hasBadGid ? t.gidsInvalid : undefined}
      bind:value={gids}
    />
  </MoreOptions>
</FormDialog>
