<script lang="ts">
  import SearchCheck from '@lucide/svelte/icons/search-check'
  import type { MirrorMiss } from '../../../contract/mirror/mirror.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t, types } from '../../messages/mirror.ts'
  import { words } from '../../messages/words.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import ConfirmButton from '../../ui/ConfirmButton.svelte'
  import EmptyState from '../../ui/EmptyState.svelte'
  import Table from '../../ui/Table.svelte'
  import type { Column } from '../../ui/table.ts'
  import Time from '../../ui/Time.svelte'

  interface Props {
    misses: readonly MirrorMiss[]
    change: (call: () => Promise<unknown>, done: string) => Promise<void>
  }
  const { misses, change }: Props = $props()
  const { api, login } = getConsole()
  const mayDismiss = login.may('mirror.dismiss')
  const platformOf = ({ python, arch }: MirrorMiss) =>
    [python && `Python ${python}`, arch].filter(Boolean).join(', ')
  const carrying = [
    'submarine mirror request',
    'submarine mirror add -f mirror-request.json --to missing.tar',
    'submarine mirror import missing.tar',
  ].join('\n')
  const typeOf = ({ type, name }: MirrorMiss) =>
    types[type !== 'hub' ? type : name.startsWith('hf://datasets/') ? 'dataset' : 'model']
  const columns: Column<MirrorMiss>[] = [
    { key: 'name', title: words.name, text: (row) => row.name, by: (row) => row.name, grow: true },
    { key: 'type', title: t.type, text: typeOf, by: typeOf },
    { key: 'platform', title: t.platform, text: platformOf, wideOnly: true },
    { key: 'owner', title: words.user, text: (row) => row.owner, by: (row) => row.owner },
    { key: 'workload', title: t.requestedBy, cell: workload, wideOnly: true },
    { key: 'time', title: words.time, cell: time, by: (row) => row.time },
    ...(mayDismiss ? [{ key: 'actions', title: words.actions, cell: buttons, quiet: true, end: true }] : []),
  ]
  const dismiss = (id?: string) => change(() => api.call('mirror.dismiss', { query: { id } }), t.dismissed)
</script>

{#snippet workload({ workload: id }: MirrorMiss)}
  {#if id}<a href={href('experiment', { id })}>{id}</a>{/if}
{/snippet}
{#snippet time(row: MirrorMiss)}<Time at={row.time} />{/snippet}
{#snippet buttons({ id, name }: MirrorMiss)}
  <Button small label="{t.dismiss} {name}" onclick={() => void dismiss(id)}>{t.dismiss}</Button>
{/snippet}

{#if misses.length}
  <div class="stack">
    <Card title={t.fetchMisses}>
      {#snippet aside()}
        {#if mayDismiss}
          <ConfirmButton
            verb={t.dismissAll}
            label={t.dismissAll}
            title={t.dismissAll}
            effect={t.dismissEffect}
            act={() => dismiss()}
          />
        {/if}
      {/snippet}
      <p>{t.fetchHint}</p>
      <CodeBlock code="submarine mirror add" />
      <p>{t.carryHint}</p>
      <CodeBlock code={carrying} />
    </Card>
    <Card flush><Table label={t.misses} rows={misses} {columns} key={(row) => row.id} /></Card>
  </div>
{:else}
  <Card flush><EmptyState title={t.noMisses} icon={SearchCheck}>{t.missesHint}</EmptyState></Card>
{/if}
