<script lang="ts">
  import type { Environment } from '../../../contract/kinds/environment.ts'
  import { t } from '../../messages/environments.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import Defaults from './Defaults.svelte'
  import EnvironmentDialog from './EnvironmentDialog.svelte'
  import { icon } from './icon.ts'
</script>

{#snippet image(one: Environment)}<span class="mono">{one['docker-image']}</span>{/snippet}

<ResourcePage kind="environment" {icon} texts={t} columns={[{ key: 'image', title: t.image, cell: image }]}>
  {#snippet form(environment, close)}<EnvironmentDialog {environment} {close} />{/snippet}
  {#snippet children(environments)}<Defaults {environments} />{/snippet}
</ResourcePage>

<style>
  .mono {
    white-space: normal;
  }
</style>
