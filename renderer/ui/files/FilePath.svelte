<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/files.ts'

  interface Props {
    /** The name of the root directory. */
    label: string
    path: string
    hrefOf: (path: string) => string
    /** Whether to show the field that opens an entry by its name. */
    searchable: boolean
  }
  const { label, path, hrefOf, searchable }: Props = $props()
  const { router } = getConsole()
  const names = $derived(path ? path.split('/') : [])
  let typed = $state('')

  /** Paging through 100,000 files is too slow a way to reach one whose name is known. */
  function go(event: SubmitEvent) {
    event.preventDefault()
    const added = typed.split('/').filter((name) => name !== '' && name !== '.')
    router.go(hrefOf([...names, ...added].join('/')))
    typed = ''
  }
</script>

<nav aria-label={t.path}>
  {#each [label, ...names] as name, depth (depth)}
    {#if depth < names.length}
      <a href={hrefOf(names.slice(0, depth).join('/'))}>{name}</a><span aria-hidden="true">/</span>
    {:else}<b aria-current="location">{name}</b>{/if}
  {/each}
</nav>
{#if searchable}
  <form onsubmit={go}>
    <input aria-label={t.goTo} placeholder={t.goTo} bind:value={typed} autocomplete="off" />
  </form>
{/if}

<style>
  nav {
    display: flex;
    flex: 1;
    flex-wrap: wrap;
    gap: 0 0.4rem;
    min-width: 10rem;
    overflow-wrap: anywhere;
  }
  span {
    color: var(--text-3);
  }
  b {
    font-weight: 550;
  }
  input {
    height: 1.625rem;
    font-size: var(--size-s);
  }
</style>
