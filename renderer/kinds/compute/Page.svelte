<script lang="ts">
  import type { Compute } from '../../../contract/kinds/compute.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/computes.ts'
  import Button from '../../ui/Button.svelte'
  import ResourcePage from '../ResourcePage.svelte'
  import CheckDialog from './CheckDialog.svelte'
  import ComputeDialog from './ComputeDialog.svelte'
  import { icon } from './icon.ts'

  const { login } = getConsole()
  const columns = $derived([
    { key: 'submitter', title: t.submitter, cell: submitter },
    ...(login.isAdmin ? [{ key: 'check', title: t.check, cell: check, quiet: true }] : []),
  ])
  let checked = $state<string>()
</script>

{#snippet submitter(one: Compute)}{one.submitter}
  <code>{one.settings.namespace ?? one.settings.url}</code>{/snippet}
{#snippet check({ name }: Compute)}
  <Button small label={t.checkOne(name)} onclick={() => (checked = name)}>{t.check}</Button>
{/snippet}

<ResourcePage
  kind="compute"
  {icon}
  texts={t}
  {columns}
  command="submarine compute add big --kubeconfig ~/.kube/config --namespace ml"
>
  {#snippet form(compute, close)}<ComputeDialog {compute} {close} />{/snippet}
</ResourcePage>
{#if checked}<CheckDialog compute={checked} close={() => (checked = undefined)} />{/if}
