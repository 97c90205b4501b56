<script lang="ts">
  import { allItems } from '../../../contract/api/all-pages.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/secrets.ts'
  import { Reading } from '../../ui/read.svelte.ts'
  import { kindTitles } from '../index.ts'
  import MountList from '../MountList.svelte'

  /** `value` has the lines of `secretLines`. */
  let { value = $bindable(), error }: { value: string; error?: string | undefined } = $props()
  const { api, login } = getConsole()
  const secrets = new Reading(() => allItems((query) => api.call('secrets.list', { query })))
  void secrets.refresh()
  // Admins can list other users' secrets, but cannot use them.
  const sources = $derived(
    (secrets.value ?? [])
      .filter(
        (one) =>
          one.kind !== 'storage' &&
          (login.owns(one) || !login.isAdmin || login.actor?.teams?.[one.team ?? '']),
      )
      .map((one) => (login.owns(one) ? one.name : one.id)),
  )
</script>

<MountList
  label={kindTitles.secrets}
  hint={t.useHint}
  at="/secrets"
  {error}
  {sources}
  targetOf={() => ''}
  bind:value
/>
