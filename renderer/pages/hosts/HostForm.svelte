<script lang="ts">
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import { isStorePath } from '../../../contract/cluster/store-path.ts'
  import { problemFrom } from '../../api/client.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { t } from '../../messages/hosts.ts'
  import Button from '../../ui/Button.svelte'
  import Choice from '../../ui/Choice.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import TextField from '../../ui/TextField.svelte'
  import { addressesIn } from './hosts.ts'
  import RoleChoice from './RoleChoice.svelte'
  import StoreField from './StoreField.svelte'

  const { first, joins }: { first: boolean; joins: boolean } = $props()
  let tieBreaker = $state(false)
  let storeDir = $state('')
  let typed = $state('')
  let way = $state<'agent' | 'file' | 'password'>('agent')
  let identity = $state('~/.ssh/id_ed25519')
  let password = $state('')
  let wrong = $state<string>()
  let problem = $state.raw<ProblemError>()

  const ways = [
    { key: 'agent', title: t.byAgent },
    { key: 'file', title: t.byFile },
    { key: 'password', title: t.byPassword },
  ] as const

  async function connect(event: SubmitEvent) {
    event.preventDefault()
    const found = addressesIn(typed)
    wrong = found.wrong === undefined ? undefined : t.addressWrong(found.wrong)
    if (wrong !== undefined || !found.targets.length) return
    if (!tieBreaker && storeDir && !isStorePath(storeDir)) return
    const choices = tieBreaker ? { tieBreaker } : storeDir ? { storeDir } : {}
    const login = way === 'file' ? { identity } : way === 'password' ? { password } : {}
    // Do not retain the password in the page.
    password = ''
    try {
      await askDesktop('hosts.add', { targets: found.targets, ...login, ...choices })
      typed = ''
      problem = undefined
    } catch (error) {
      problem = problemFrom(error)
    }
  }
</script>

<form onsubmit={connect}>
  {#if joins}<RoleChoice bind:tieBreaker />{/if}
  <TextField
    label={t.addresses}
    hint={t.addressesHint.replaceAll('`', '')}
    error={wrong}
    bind:value={typed}
    example={t.address}
    required
    autofocus={first}
  />
  <div class="way">
    <p>{t.authentication}</p>
    <Choice label={t.authentication} options={ways} current={way} select={(key) => (way = key)} />
  </div>
  {#if way === 'file'}
    <TextField label={t.keyFile} hint={t.keyFileHint} bind:value={identity} class="mono" required />
  {:else if way === 'password'}
    <TextField label={t.password} hint={t.passwordReuse} bind:value={password} type="password" required />
  {/if}
  {#if !tieBreaker}<StoreField bind:value={storeDir} />{/if}
  {#if problem}<ProblemView {problem} />{/if}
  <div><Button kind={first ? 'primary' : 'plain'} type="submit">{t.connect}</Button></div>
</form>

<style>
  form {
    display: grid;
    gap: 1rem;
    max-width: 34rem;
  }
  .way p {
    margin-bottom: 0.3rem;
    font-weight: 550;
  }
</style>
