<script lang="ts">
  import type { Snippet } from 'svelte'
  import ChevronRight from '@lucide/svelte/icons/chevron-right'
  import CircleHelp from '@lucide/svelte/icons/circle-question-mark'
  import { help } from '../app/help.ts'
  import { match } from '../app/routes.ts'
  import { t } from '../messages/ui.ts'
  import Button from './Button.svelte'

  interface Props {
    title: string
    parent?: { title: string; href: string }
    beside?: Snippet
    below?: Snippet
    actions?: Snippet
  }
  const { title, parent, beside, below, actions }: Props = $props()
  const place = match(location.pathname)
  const guide = place && help[place.page]
</script>

<svelte:head><title>{title} · Submarine</title></svelte:head>

<header class="head">
  <div class="words">
    {#if parent}
      <nav class="crumbs" aria-label={t.breadcrumb}>
        <a href={parent.href}>{parent.title}</a><ChevronRight size={13} />
      </nav>
    {/if}
    <div class="title">
      <h1>{title}</h1>
      {@render beside?.()}
      {#if guide}<Button small kind="quiet" icon={CircleHelp} label={t.help} href={guide} />{/if}
    </div>
    {@render below?.()}
  </div>
  {#if actions}<div class="toolbar">{@render actions()}</div>{/if}
</header>

<style>
  .head {
    display: flex;
    flex-wrap: wrap;
    align-items: flex-end;
    justify-content: space-between;
    gap: 0.75rem 1.5rem;
    margin-bottom: calc(var(--gap) * 1.25);
  }
  .words {
    flex: 1 1 20rem;
    min-width: 0;
  }
  .crumbs {
    display: flex;
    align-items: center;
    gap: 0.2rem;
    margin-bottom: 0.2rem;
    font-size: var(--size-s);
    color: var(--text-3);
  }
  .crumbs a {
    color: var(--text-2);
  }
  .title {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 0.4rem 0.875rem;
  }
  h1 {
    overflow-wrap: anywhere;
  }
</style>
