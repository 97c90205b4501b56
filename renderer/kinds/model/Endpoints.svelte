<script lang="ts">
  import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
  import { getConsole } from '../../app/context.ts'
  import { href } from '../../app/routes.ts'
  import { t } from '../../messages/models.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import { poll, Reading } from '../../ui/read.svelte.ts'
  import EndpointDialog from '../endpoint/EndpointDialog.svelte'
  import { kindTitles } from '../index.ts'

  /** Lists the endpoints that serve a model, and offers to update them to `version`. */
  const { model, version }: { model: string; version: number } = $props()
  const { api, login } = getConsole()
  const reading = new Reading(async () => {
    const { items } = await api.call('models.dependants', { params: { model } })
    const names = items.flatMap(({ kind, name }) => (kind === 'endpoint' && name) || [])
    return Promise.all(names.map((endpoint) => api.call('endpoints.get', { params: { endpoint } })))
  })
  $effect(() => poll(reading, 5000))
  const ref = $derived(`${model}@${version}`)
  let updated = $state.raw<Endpoint>()
</script>

{#if reading.value?.length}
  <Card title={kindTitles.endpoints}>
    <div class="stack">
      {#each reading.value as endpoint (endpoint.id)}
        <p class="toolbar">
          <a href={href('endpoints', undefined, { endpoint: endpoint.id })}>{endpoint.id}</a>
          <code>{endpoint.model}</code>
          {#if endpoint.model?.startsWith(`${model}@`) && endpoint.model !== ref && login.may( 'endpoints.edit', { ...endpoint, belongsToTeam: true } )}
            <Button small onclick={() => (updated = endpoint)}>{t.updateTo(version)}</Button>
          {/if}
        </p>
      {/each}
    </div>
  </Card>
{/if}
{#if updated}<EndpointDialog
    endpoint={updated}
    model={ref}
    close={() => ((updated = undefined), void reading.refresh())}
  />{/if}
