<script lang="ts">
  import { t } from '../../messages/hosts.ts'
  import { roles } from '../../messages/nodes.ts'
  import Choice from '../../ui/Choice.svelte'

  let { tieBreaker = $bindable() }: { tieBreaker: boolean } = $props()
  const options = [
    { key: 'server', title: t.server },
    { key: 'tieBreaker', title: roles.tieBreaker },
  ] as const
</script>

<div>
  <Choice
    label={t.addAs}
    {options}
    current={tieBreaker ? 'tieBreaker' : 'server'}
    select={(key) => (tieBreaker = key === 'tieBreaker')}
  />
  {#if tieBreaker}<p class="muted">{t.tieBreakerWhy}</p>{/if}
</div>
