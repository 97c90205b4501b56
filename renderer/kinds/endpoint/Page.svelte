<script lang="ts">
  import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
  import { getConsole } from '../../app/context.ts'
  import { modelHref } from '../../app/routes.ts'
  import { t } from '../../messages/endpoints.ts'
  import { t as models } from '../../messages/models.ts'
  import { words } from '../../messages/words.ts'
  import { unknown } from '../../ui/format.ts'
  import ResourcePage from '../ResourcePage.svelte'
  import EndpointDetail from './EndpointDetail.svelte'
  import EndpointDialog from './EndpointDialog.svelte'
  import { icon } from './icon.ts'
  import Runtimes from './Runtimes.svelte'
  import State from './State.svelte'

  const { router } = getConsole()
  const columns = [
    { key: 'state', title: words.state, cell: status },
    { key: 'model', title: models.model, cell: model },
    { key: 'replicas', title: t.replicas, cell: replicas },
  ]
</script>

{#snippet status(one: Endpoint)}<State state={one.state} />{/snippet}
{#snippet model({ model }: Endpoint)}{#if model}<a href={modelHref(model)}>
      {model}
    </a>{:else}{unknown}{/if}{/snippet}
{#snippet replicas(one: Endpoint)}{one.ready_replicas}<small>
    ({one.min_replicas}–{one.max_replicas})
  </small>{/snippet}

<ResourcePage kind="endpoint" {icon} texts={t} {columns} live>
  {#snippet form(endpoint, close)}<EndpointDialog {endpoint} {close} />{/snippet}
  {#snippet detail(endpoint, buttons, refresh)}<EndpointDetail {endpoint} {buttons} {refresh} />{/snippet}
</ResourcePage>
{#if !router.query('endpoint')}<Runtimes />{/if}
