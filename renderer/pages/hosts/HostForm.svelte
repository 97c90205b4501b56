<script lang="ts">
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import { problemFrom } from '../../api/client.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { t } from '../../messages/hosts.ts'
  import Button from '../../ui/Button.svelte'
  import Choice from '../../ui/Choice.svelte'
  import Field from '../../ui/Field.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { addressesIn } from './hosts.ts'

  const { first }: { first: boolean } = $props()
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
    const login = way === 'file' ? { identity } : way === 'password' ? { password } : {}
    // The page does not keep what it hands over.
    password = ''
    try {
      await askDesktop('hosts.add', { targets: found.targets, ...login })
      typed = ''
      problem = undefined
    } catch (error) {
      problem = problemFrom(error)
    }
  }
</script>

<form onsubmit={connect}>
  <Field label={t.addresses} hint={t.addressesHint.replaceAll('`', '')} error={wrong}>
    {#snippet children(control)}
      <!-- svelte-ignore a11y_autofocus -->
      <input
        {...control}
        bind:value={typed}
        placeholder={t.address}
        autocapitalize="none"
        autocomplete="off"
        spellcheck="false"
        required
        autofocus={first}
      />
    {/snippet}
  </Field>
  <div class="way">
    <p>{t.authentication}</p>
    <Choice label={t.authentication} options={ways} current={way} select={(key) => (way = key)} />
  </div>
  {#if way === 'file'}
    <Field label={t.keyFile} hint={t.keyFileHint}>
      {#snippet children(control)}<input {...control} bind:value={identity} class="mono" required />{/snippet}
    </Field>
  {:else if way === 'password'}
    <Field label={t.password} hint={t.passwordReuse}>
      {#snippet children(control)}
        <input {...control} bind:value={password} type="password" autocomplete="off" required />
      {/snippet}
    </Field>
  {/if}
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
