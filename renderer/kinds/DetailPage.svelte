<script lang="ts" generics="K extends string">
  import type { ComponentProps, Snippet } from 'svelte'
  import { getConsole } from '../app/context.ts'
  import { href } from '../app/routes.ts'
  import PageHead from '../ui/PageHead.svelte'
  import Tabs from '../ui/Tabs.svelte'
  import { type KindPage, kindTitles } from './index.ts'

  /** The heading and the tabs of one resource. The current tab is the `tab` parameter of the URL. */
  interface Props extends ComponentProps<typeof PageHead> {
    list: KindPage
    titles: Readonly<Record<K, string>>
    children: Snippet<[tab: K]>
  }
  const { list, titles, children, ...head }: Props = $props()
  const { router } = getConsole()
  // eslint-disable-next-line @typescript-eslint/no-unnecessary-type-assertion -- The linter sees K as string.
  const tabs = $derived((Object.keys(titles) as K[]).map((key) => ({ key, title: titles[key] })))
  const current = $derived((tabs.find(({ key }) => key === router.query('tab')) ?? tabs[0]!).key)
</script>

<PageHead {...head} parent={{ title: kindTitles[list], href: href(list) }} />
<Tabs label={head.title} {tabs} {current} select={(tab) => router.turnTo({ tab })}>
  {@render children(current)}
</Tabs>
