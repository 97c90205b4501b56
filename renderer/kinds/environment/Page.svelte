<script lang="ts">
  import { formatDefinition } from '../../../contract/kernels/definition.ts'
  import { countPackages } from '../../../contract/kernels/kernel.ts'
  import type { Environment } from '../../../contract/kinds/environment.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/environments.ts'
  import Button from '../../ui/Button.svelte'
  import { unknown } from '../../ui/format.ts'
  import { save } from '../../ui/save.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import Defaults from './Defaults.svelte'
  import EnvironmentDialog from './EnvironmentDialog.svelte'
  import { icon } from './icon.ts'
  import Kernels from './Kernels.svelte'

  const { api, login, notices, router } = getConsole()
  const columns = [
    { key: 'image', title: t.image, cell: image },
    { key: 'packages', title: t.packages, cell: packages },
  ]
  const build = ({ id, version }: Environment) =>
    api.call('environments.build', { params: { environment: `${id}@${version}` } }).then(
      ({ items }) => router.go(href('experiment', { id: items[0]?.id ?? '' }, { tab: 'log' })),
      (error) => notices.bad(t.notBuilt, error),
    )
</script>

{#snippet image(one: Environment)}<span class="mono">{one['docker-image']}</span>{/snippet}
{#snippet packages(one: Environment)}
  {const count = $derived(countPackages(one.kernel) + (one.apt?.length ?? 0))}
  {#if count}
    {count}
    {#if login.may('environments.build')}<Button
        small
        label="{t.build} {one.id}"
        onclick={() => void build(one)}
      >
        {t.build}
      </Button>{/if}
    <Button small label="{t.export} {one.id}" onclick={() => save(`${one.name}.yaml`, formatDefinition(one))}>
      {t.export}
    </Button>
  {:else}{one.kernel?.name ?? unknown}{/if}
{/snippet}

<ResourcePage kind="environment" {icon} texts={t} {columns}>
  {#snippet form(environment, close)}<EnvironmentDialog {environment} {close} />{/snippet}
  {#snippet children(environments)}{#if environments.length}<Defaults {environments} />{/if}{/snippet}
</ResourcePage>
<Kernels />

<style>
  .mono {
    white-space: normal;
  }
</style>
