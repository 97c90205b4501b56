<script lang="ts">
  import type { KernelBuild } from '../../../contract/kernels/kernel.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/environments.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import { bytes, unknown } from '../../ui/format.ts'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import Status from '../../ui/Status.svelte'
  import Table from '../../ui/Table.svelte'
  import Time from '../../ui/Time.svelte'
  import SettingsDialog from './SettingsDialog.svelte'

  const { api, login } = getConsole()
  const reading = new Reading(() => api.call('kernels.list', {}))
  $effect(() => poll(reading, 5000))
  const rows = $derived(reading.value?.items ?? [])
  const columns = [
    { key: 'name', title: words.name, cell },
    { key: 'state', title: words.state, cell },
    { key: 'image', title: t.image, cell, grow: true, wideOnly: true },
    { key: 'size', title: words.size, cell, end: true },
    { key: 'used', title: t.lastUsed, cell },
  ]
  let edits = $state(false)
</script>

{#snippet cell(one: KernelBuild, key: string)}
  {#if key === 'name'}<a href={href('experiment', { id: one.id }, { tab: 'log' })}>
      {one.environment ?? `${one.name} (${one.owner})`}
    </a>
  {:else if key === 'state'}<Status state={one.state} />
  {:else if key === 'image'}<code>{one.image ?? unknown}</code><small>{one.arch}</small>
  {:else if key === 'size'}{bytes(one.bytes)}
  {:else}<Time at={one.used_at} />{/if}
{/snippet}

<div style:margin-top="var(--gap)">
  <Card title={t.kernels} flush={rows.length > 0}>
    {#snippet aside()}
      {#if login.may('environmentSettings.set')}<Button onclick={() => (edits = true)}>
          {t.settings}
        </Button>{/if}
    {/snippet}
    {#if rows.length}<Table label={t.kernels} {rows} {columns} key={(one) => one.id} />
    {:else}<p>{t.noKernels}</p>{/if}
  </Card>
</div>
{#if edits}<SettingsDialog close={() => (edits = false)} />{/if}
