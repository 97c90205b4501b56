<script lang="ts">
  import { SvelteSet } from 'svelte/reactivity'
  import { pages, sectionTitles } from '../messages/app.ts'
  import { getConsole } from './context.ts'
  import { href, type PageName } from './routes.ts'
  import { isConfigured, needs, sectionOf, sections } from './sections.ts'

  const { api, login, router } = getConsole()
  const current = $derived(router.place?.page)
  const section = $derived(sectionOf(current))
  const all = $derived(section ? [...sections[section]] : [])
  const configured = new SvelteSet<PageName>()
  const isListed = (page: PageName) =>
    (!needs[page] || login.may(needs[page])) && (!isConfigured[page] || configured.has(page))
  const tabs = $derived(all.filter((page) => page === current || isListed(page)))

  $effect(() => {
    for (const page of all) isConfigured[page]?.(api).then((is) => is && configured.add(page), String)
  })
</script>

<!-- The page of one experiment or node has tabs of its own. -->
{#if section && tabs.length > 1 && tabs.some((page) => page === current)}
  <nav aria-label={sectionTitles[section]}>
    {#each tabs as page (page)}
      <a href={href(page)} aria-current={page === current ? 'page' : undefined}>{pages[page]}</a>
    {/each}
  </nav>
{/if}

<style>
  nav {
    display: flex;
    flex: none;
    flex-wrap: wrap;
    column-gap: 1.125rem;
    padding: 0 1.75rem;
    border-bottom: 1px solid var(--line);
  }
  a {
    padding: 0.7rem 0 0.6rem;
    font-weight: 530;
    color: var(--text-2);
    white-space: nowrap;
    outline-offset: -2px;
  }
  a:hover {
    color: var(--text);
    text-decoration: none;
  }
  a[aria-current] {
    color: var(--text);
    box-shadow: inset 0 -2px var(--accent);
  }
  @media (width < 900px) {
    nav {
      padding: 0 1rem;
    }
  }
</style>
