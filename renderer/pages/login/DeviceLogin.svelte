<script lang="ts">
  import { onMount } from 'svelte'
  import type { DeviceLogin } from '../../../contract/cluster/identity.ts'
  import type { ProblemError } from '../../../contract/api/problem.ts'
  import { problemFrom } from '../../api/client.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/login.ts'
  import Button from '../../ui/Button.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import RichText from '../../ui/RichText.svelte'
  import { logInWithDeviceCode } from './device-login.ts'

  const { name, title }: { name: string; title: string } = $props()
  const { api, login } = getConsole()
  let begun = $state.raw<DeviceLogin>()
  let problem = $state.raw<ProblemError>()

  const open = ({ verification_uri, verification_uri_complete }: DeviceLogin) =>
    askDesktop('links.open', { url: verification_uri_complete ?? verification_uri }).catch(
      (error: unknown) => (problem = problemFrom(error)),
    )

  onMount(() => {
    const left = new AbortController()
    const show = (it: DeviceLogin) => {
      begun = it
      void open(it)
    }
    logInWithDeviceCode(api, { name, title }, show, left.signal).then(
      (signedIn) => signedIn && login.entered(signedIn),
      (error: unknown) => {
        begun = undefined
        problem = problemFrom(error)
      },
    )
    return () => left.abort()
  })
</script>

<div role="status">
  {#if problem}<ProblemView {problem} />{/if}
  {#if begun}
    {const it = $derived(begun)}
    <p><RichText text={t.confirmCode} code={it.user_code} provider={title} /></p>
    <Button onclick={() => void open(it)}>{t.openPage}</Button>
  {/if}
</div>

<style>
  div {
    display: grid;
    gap: 0.5rem;
  }
</style>
