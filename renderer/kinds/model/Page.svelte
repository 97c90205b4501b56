<script lang="ts">
  import type { Model } from '../../../contract/kinds/model.ts'
  import { t } from '../../messages/models.ts'
  import { t as common } from '../../messages/resources.ts'
  import { words } from '../../messages/words.ts'
  import Tags from '../../pages/experiments/Tags.svelte'
  import { bytes, unknown } from '../../ui/format.ts'
  import { t as backup } from '../../messages/backup.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import { icon } from './icon.ts'
  import ModelDetail from './ModelDetail.svelte'
  import ModelDialog from './ModelDialog.svelte'
  import RegisterDialog from './RegisterDialog.svelte'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t as endpoints } from '../../messages/endpoints.ts'
  import Button from '../../ui/Button.svelte'

  const { login } = getConsole()
  const columns = [
    { key: 'latest', title: common.version, cell: latest },
    { key: 'aliases', title: t.aliases, cell: aliases, wideOnly: true },
    { key: 'size', title: words.size, cell: size, end: true },
  ]
</script>

{#snippet latest({ latest }: Model)}{latest?.version ?? unknown}<small>{latest?.format}</small>{/snippet}
{#snippet aliases(one: Model)}<Tags tags={Object.keys(one.aliases)} />{/snippet}
{#snippet size(one: Model)}{one.latest?.missing ? backup.missing : bytes(one.latest?.bytes)}{/snippet}

<ResourcePage kind="model" {icon} texts={t} {columns}>
  {#snippet form(model, close)}
    {#if model}<ModelDialog {model} {close} />{:else}<RegisterDialog {close} />{/if}
  {/snippet}
  {#snippet more()}
    {#if login.may('endpoints.put')}<Button href={href('endpoints', undefined, { do: 'new' })}>
        {endpoints.create}
      </Button>{/if}
  {/snippet}
  {#snippet detail(model, buttons)}<ModelDetail {model} {buttons} />{/snippet}
</ResourcePage>
