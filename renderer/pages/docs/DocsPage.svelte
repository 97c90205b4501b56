<script lang="ts">
  import './docs.css'
  import { getConsole } from '../../app/context.ts'
  import NotFound from '../../app/NotFound.svelte'
  import { href } from '../../app/routes.ts'
  import { pages } from '../../messages/app.ts'
  import { books, t } from '../../messages/docs.ts'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import PageHead from '../../ui/PageHead.svelte'
  import SearchField from '../../ui/SearchField.svelte'
  import { read, render, search } from './library.ts'
  import { listedIn } from './sections.ts'

  const { params }: { params: Readonly<Record<string, string>> } = $props()
  const { router } = getConsole()
  const { book = 'guide', page = 'README' } = $derived(params)
  const address = $derived(href('doc', { book, page }))
  const sections = $derived(read(address))
  const outline = $derived(sections.filter(({ depth }) => depth === 2))
  const query = $derived(router.query('q'))

  const showCurrent = (list: HTMLElement) =>
    list.scrollTo(
      0,
      (list.querySelector<HTMLElement>('[aria-current]')?.offsetTop ?? 0) - list.clientHeight / 2,
    )
  const reveal = () => router.reveal()
  $effect(() => {
    if (!query) reveal()
  })
</script>

<svelte:window onhashchange={reveal} />

{#snippet link(title: string, to: string)}
  <a href={to} aria-current={to === address ? 'page' : undefined}>{title}</a>
{/snippet}

<div class="docs">
  <nav aria-label={pages.docs}>
    <SearchField label={t.search} hint={t.search} text={query} change={(q) => router.setQuery({ q })} />
    <b>
      {#each Object.entries(books) as [name, title] (name)}
        {@render link(title, href('doc', { book: name, page: 'README' }))}
      {/each}
    </b>
    <div class="pages" {@attach showCurrent}>
      {#each read(href('doc', { book, page: 'README' })) as group (group)}
        {#each listedIn(group) as entry, at (at)}
          {#if !at && group.depth > 1}<p>{group.title}</p>{/if}
          {@render link(entry.title, href('doc', { book, page: entry.page }))}
          {#each entry.page === page ? outline : [] as { title, anchor } (anchor)}
            {@render link(title, `${address}#${anchor}`)}
          {/each}
        {/each}
      {/each}
    </div>
  </nav>
  {#if query.trim()}
    <article>
      <PageHead title={t.search} />
      {#each search(query) as result (result.href)}
        <p lang="en"><a href={result.href}>{result.title}</a><br />{result.excerpt}</p>
      {:else}<p role="status">{t.nothing}</p>{/each}
    </article>
  {:else if sections.length}
    <!-- An image that has loaded moves the headings below it. -->
    <article lang="en" onloadcapture={() => location.hash && reveal()}>
      {#each sections as { depth, title, anchor, blocks } (anchor)}
        {#if depth === 1}<PageHead {title} />
        {:else}<svelte:element this={`h${depth}`} id={anchor}>
            <a href="#{anchor}">{title}</a>
          </svelte:element>{/if}
        {#each blocks as block (block)}
          {#if block.type === 'code'}<CodeBlock code={block.text} />
          {:else}<div {@attach render(block, address)}></div>{/if}
        {/each}
      {/each}
    </article>
  {:else}<NotFound />{/if}
</div>
