<script lang="ts">
  import { inDesktop } from '../../api/desktop.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { pages } from '../../messages/app.ts'
  import { t } from '../../messages/hosts.ts'
  import PageHead from '../../ui/PageHead.svelte'
  import HostWizard from './HostWizard.svelte'
  import JoinCommands from './JoinCommands.svelte'

  const { cluster, router } = getConsole()
</script>

{#snippet why()}<p class="muted">{t.addHostsWhy}</p>{/snippet}

<PageHead title={t.addHosts} parent={{ title: pages.nodes, href: href('nodes') }} below={why} />
{#if inDesktop()}
  <HostWizard mode="join" nodes={cluster.nodes} end={t.toNodes} finish={() => router.go(href('nodes'))} />
{:else}
  <JoinCommands />
{/if}
