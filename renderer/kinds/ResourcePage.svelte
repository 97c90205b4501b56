<script lang="ts" generics="K extends KindName">
  import type { Component, Snippet } from 'svelte'
  import Plus from '@lucide/svelte/icons/plus'
  import { allItems } from '../../contract/api/all-pages.ts'
  import { permits } from '../../contract/api/permission.ts'
  import { resourceClient } from '../../contract/api/resource-client.ts'
  import type { Project, ProjectSharing } from '../../contract/kinds/project.ts'
  import type { ResourceMetadata } from '../../contract/kinds/define.ts'
  import { type KindName, kinds, type ResourceOf } from '../../contract/kinds/index.ts'
  import { problemText } from '../api/client.ts'
  import { getConsole } from '../app/context.ts'
  import { href, searchOf } from '../app/routes.ts'
  import { onUrlAction } from '../app/url-action.svelte.ts'
  import { t } from '../messages/resources.ts'
  import { words } from '../messages/words.ts'
  import SharingDialog from '../pages/sharing/SharingDialog.svelte'
  import { jobScopeOf, sharedJobsTexts, sharingText } from '../pages/sharing/sharing.ts'
  import Badge from '../ui/Badge.svelte'
  import Button from '../ui/Button.svelte'
  import DeleteDialog from '../ui/DeleteDialog.svelte'
  import Dialog from '../ui/Dialog.svelte'
  import List from '../ui/List.svelte'
  import Loading from '../ui/Loading.svelte'
  import PageHead from '../ui/PageHead.svelte'
  import ProblemView from '../ui/ProblemView.svelte'
  import { poll, Reading } from '../ui/read.svelte.ts'
  import RichText from '../ui/RichText.svelte'
  import Table from '../ui/Table.svelte'
  import type { Column } from '../ui/table.ts'
  import Time from '../ui/Time.svelte'
  import { kindTitles } from './index.ts'
  import Missing from '../ui/Missing.svelte'

  type Resource = ResourceOf<K> & ResourceMetadata
  interface Props {
    kind: K
    icon: Component<{ size?: number; strokeWidth?: number }>
    /** `deleteEffect` describes the effects that a deletion plan does not list. */
    texts: Readonly<
      Record<'create' | 'empty' | 'hint', string> & { deleteEffect?: string; shareEffect?: string }
    >
    /** Columns besides those that every kind has. */
    columns: readonly Column<ResourceOf<K>>[]
    /** The dialog that edits a resource, or creates one if it is given none. */
    form: Snippet<[resource: ResourceOf<K> | undefined, close: () => void]>
    /** Whether to read the list again every five seconds, for status fields that change without an event. */
    live?: boolean
    /** The page of the resource that the URL names, as in `/models?model=ID`. `buttons` edit, share and delete it. */
    detail?: Snippet<[resource: ResourceOf<K>, buttons: Snippet, refresh: () => void]>
    /** Shown beside the button that creates a resource. */
    more?: Snippet
    /** Shown above the list. */
    children?: Snippet<[resources: readonly ResourceOf<K>[]]>
  }
  const { kind, icon, texts, columns, form, live = false, detail, more, children }: Props = $props()
  const { api, notices, login, router } = getConsole()
  const definition = $derived(kinds[kind])
  const client = $derived(resourceClient<K>(api, definition))
  const title = $derived(kindTitles[definition.plural])
  const reading = new Reading(() => allItems((query) => client.list(query)))
  let opened = $state.raw<{ dialog: 'edit' | 'share' | 'delete' | 'versions'; resource?: Resource }>()
  onUrlAction({ new: () => (opened = { dialog: 'edit' }) })

  const shownId = $derived(detail && router.query(kind))
  const shown = $derived(shownId ? new Reading(() => client.get(shownId)) : undefined)
  const refresh = () => void (shown ?? reading).refresh()
  $effect(() => (shown ? poll(shown, 2000) : live ? poll(reading, 5000) : undefined))

  const may = (verb: 'create' | 'edit' | 'share' | 'delete', resource?: Resource) =>
    !!login.actor &&
    permits(login.actor, `${definition.kind}:${verb}`, resource && { ...resource, belongsToTeam: true })
  const updatedColumn: Column<Resource> = {
    key: 'updated',
    title: t.updated,
    cell: updated,
    by: (one) => one.updated_at,
  }
  const all = $derived<Column<Resource>[]>([
    { key: 'id', title: words.name, cell: name, by: (one) => one.id, grow: true },
    ...columns,
    ...(definition.versioned ? [{ key: 'version', title: t.version, cell: versionButton }] : []),
    { key: 'sharing', title: t.sharedWith, text: (one) => sharingText(one.sharing, one.team) },
    // An endpoint is only used by its own replicas, a job has its own copy of a notebook or template, and a project lists its runs.
    ...(['endpoint', 'notebook', 'project', 'template', 'schedule', 'notification'].includes(kind)
      ? []
      : [{ key: 'used', title: t.usedBy, cell: usedBy }]),
    updatedColumn,
  ])

  function close() {
    opened = undefined
    refresh()
  }
  const share = ({ id }: ResourceMetadata, sharing: ProjectSharing): Promise<string | undefined> =>
    client.share(id, sharing).then((saved) => {
      const jobs = kind === 'project' ? sharedJobsTexts(saved as Project, login.actor?.name) : []
      return void notices.good([t.sharingSaved(id), ...jobs].join(' · '))
    }, problemText)
</script>

{#snippet name(one: Resource)}
  {#if detail}<a href={searchOf({ [kind]: one.id })}>{one.id}</a>{:else}<span class="name">
      {kind === 'compute' ? one.name : one.id}
    </span>{/if}{#if one.data_missing}&nbsp;<Badge tone="warn">
      {t.dataMissing}
    </Badge>{/if}{#if one.description}<small>{one.description}</small>{/if}
{/snippet}
{#snippet version(one: Resource)}{one.version}{/snippet}
{#snippet versionButton(resource: Resource)}
  <Button
    small
    label="{t.history(resource.version)}: {t.versionsOf(resource.id)}"
    onclick={() => (opened = { dialog: 'versions', resource })}
  >
    {t.history(resource.version)}
  </Button>
{/snippet}
{#snippet usedBy({ used_by }: Resource)}
  <span class="wraps">
    {#each used_by.slice(0, 3) as { workload, name }, at (at)}
      {#if at},{/if}
      {#if workload}<a href={href('experiment', { id: workload })}>{name}</a>{:else}{name}{/if}
    {:else}–{/each}
    {#if used_by.length > 3}+{used_by.length - 3}{/if}
  </span>
{/snippet}
{#snippet updated(one: Resource)}
  <span class="wraps">
    <RichText text={t.by} who={one.updated_by.replace(/^user:/, '')}>
      {#snippet time()}<Time at={one.updated_at} />{/snippet}
    </RichText>
  </span>
{/snippet}
{#snippet action(dialog: 'edit' | 'share' | 'delete', text: string, resource: Resource)}
  {#if may(dialog, resource)}
    <Button
      small={!shown}
      {...dialog === 'delete' ? { kind: 'danger' } : {}}
      label={`${text} ${resource.id}`}
      onclick={() => (opened = { dialog, resource })}
    >
      {text}
    </Button>
  {/if}
{/snippet}
{#snippet buttons(resource: Resource)}
  {@render action('edit', t.edit, resource)}
  {@render action('share', t.share, resource)}
  {@render action('delete', words.delete, resource)}
{/snippet}
{#snippet add()}
  <Button kind="primary" icon={Plus} onclick={() => (opened = { dialog: 'edit' })}>{texts.create}</Button>
{/snippet}

{#if shown?.value && shown.problem?.code !== 'not_found'}
  {const resource = $derived(shown.value)}
  {#snippet own()}{@render buttons(resource)}{/snippet}
  {#key resource.id}{@render detail?.(resource, own, refresh)}{/key}
{:else if shown?.problem}
  <PageHead title={shownId ?? ''} parent={{ title, href: location.pathname }} />
  {#if shown.problem.code === 'not_found'}<Missing {kind} id={shownId ?? ''}>
      <ProblemView problem={shown.problem} />
    </Missing>
  {:else}<ProblemView problem={shown.problem} />{/if}
{:else if shown}<Loading />
{:else}
  <PageHead {title}>
    {#snippet actions()}
      {@render more?.()}
      {#if may('create') && (reading.value?.length || reading.problem)}{@render add()}{/if}
    {/snippet}
  </PageHead>
  {#if reading.value}{@render children?.(reading.value)}{/if}
  <List
    label={title}
    {reading}
    columns={all}
    key={(one) => one.id}
    hint={texts.hint}
    empty={texts.empty}
    {icon}
    actions={buttons}
    follows={kind}
    start={may('create') ? add : undefined}
  />
{/if}
{#if opened?.dialog === 'edit'}{@render form(opened.resource, close)}
{:else if opened?.resource}
  {const { dialog, resource } = $derived({ ...opened, resource: opened.resource })}
  {#if dialog === 'share'}
    <SharingDialog
      name={resource.id}
      handover={{ kind, ref: resource.id }}
      sharing={resource.sharing}
      effect={texts.shareEffect}
      team={resource.team}
      levels={definition.shareLevels}
      visible={definition.shareLevels[0] === 'read' || resource.team !== null}
      usualJobs={kind === 'project'
        ? (subject) => jobScopeOf(resource as Project, login.actor?.name, subject)
        : undefined}
      save={(sharing) => share(resource, sharing)}
      {close}
    />
  {:else if dialog === 'delete'}
    <DeleteDialog
      targets={[{ kind, ref: resource.id }]}
      name={resource.id}
      deleted={() => shown && router.go(location.pathname, true)}
      {close}
    >
      {#if texts.deleteEffect}<p>{texts.deleteEffect}</p>{/if}
    </DeleteDialog>
  {:else}
    <Dialog open title={t.versionsOf(resource.id)} {close}>
      {#await client.versions(resource.id) then { items }}
        <Table
          label="{t.history(resource.version)}: {t.versionsOf(resource.id)}"
          rows={items as Resource[]}
          columns={[{ key: 'version', title: t.version, cell: version }, ...columns, updatedColumn]}
          key={(one) => String(one.version)}
        />
      {:catch error}<p role="alert">{problemText(error)}</p>{/await}
      {#snippet actions()}<Button onclick={close}>{words.close}</Button>{/snippet}
    </Dialog>
  {/if}
{/if}

<style>
  /* The names of workspaces differ only at the end. */
  .name {
    white-space: normal;
    overflow-wrap: anywhere;
  }
  small {
    display: block;
    margin: 0;
    overflow: hidden;
    text-overflow: ellipsis;
  }
</style>
