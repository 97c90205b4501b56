<script lang="ts">
  import type { Component } from 'svelte'
  import { getConsole } from '../app/context.ts'
  import PageHead from './PageHead.svelte'
  import Tabs from './Tabs.svelte'

  /** A page with one component per tab. The current tab is the `tab` parameter of the URL. */
  interface Props {
    title: string
    tabs: readonly { key: string; title: string; panel: Component; note?: string; hidden?: boolean }[]
  }
  const { title, tabs: all }: Props = $props()
  const { router } = getConsole()
  const tabs = $derived(all.filter(({ hidden }) => !hidden))
  const { key: current, panel: Panel } = $derived(
    tabs.find(({ key }) => key === router.query('tab')) ?? tabs[0]!,
  )
  const select = (key: string) => router.turnTo({ tab: key === tabs[0]!.key ? undefined : key })
</script>

<PageHead {title} />
{#if tabs.length > 1}<Tabs label={title} {tabs} {current} {select}><Panel /></Tabs>{:else}<Panel />{/if}
