<script lang="ts">
  import Share2 from '@lucide/svelte/icons/share-2'
  import type { Experiment } from '../../../contract/api/objects.ts'
  import type { Sharing } from '../../../contract/api/sharing.ts'
  import { levels } from '../../../contract/api/permission.ts'
  import { problemText } from '../../api/client.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/sharing.ts'
  import Button from '../../ui/Button.svelte'
  import SharingDialog from './SharingDialog.svelte'

  const { experiment }: { experiment: Experiment } = $props()
  const { api, cluster, notices } = getConsole()
  const id = $derived(experiment.id)
  let allowed = $state(false)
  let open = $state(false)

  $effect(() => {
    const asked = id
    const body = { action: 'experiment:share', object: { kind: 'experiment', id } } as const
    api.call('auth.can_i', { body }).then(
      (answer) => {
        if (asked === id) allowed = answer.allowed
      },
      () => (allowed = false),
    )
  })

  async function save(body: Sharing): Promise<string | undefined> {
    try {
      const sharing = await api.call('experiments.share', { params: { experiment: id }, body })
      cluster.show({ ...experiment, sharing })
      notices.good(t.changed(experiment.name))
      return undefined
    } catch (error) {
      return problemText(error)
    }
  }
</script>

{#if allowed}<Button icon={Share2} onclick={() => (open = true)}>{t.share}</Button>{/if}
{#if open}
  <SharingDialog
    name={experiment.name}
    sharing={experiment.sharing ?? { visibility: 'private', shares: [] }}
    team={experiment.spec.team ?? null}
    handover={{ kind: 'experiment', ref: id }}
    {levels}
    visible
    {save}
    close={() => (open = false)}
  />
{/if}
