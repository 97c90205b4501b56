<script lang="ts">
  import { t } from '../../messages/users.ts'
  import DeleteDialog from '../../ui/DeleteDialog.svelte'
  import HandoverButton from './HandoverButton.svelte'

  const { kind, name, close }: { kind: 'user' | 'team'; name: string; close: () => void } = $props()
</script>

<DeleteDialog targets={[{ kind, ref: name }]} {name} {close}>
  {#snippet children(plan, replan)}
    <p>{kind === 'user' ? t.deleteEffect : t.deleteTeamEffect}</p>
    {#if kind === 'user' && plan.dependants.length}<p>{t.endpointsNeedOwner}</p>{/if}
    {#if plan.objects.some(({ action }) => action === 'keep')}
      <HandoverButton {kind} ref={name} closed={() => void replan()} />
    {/if}
  {/snippet}
</DeleteDialog>
