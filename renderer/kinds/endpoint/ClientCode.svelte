<script lang="ts">
  import { urlOf } from '../../../contract/api/client.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
  import {
    apiKeyVariable,
    callExample,
    curlExample,
    pythonExample,
    tritonExample,
  } from '../../../contract/serving/examples.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/endpoints.ts'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import RichText from '../../ui/RichText.svelte'

  const { endpoint, gateway }: { endpoint: Endpoint; gateway: { url: string; needs_ca?: boolean } } = $props()
  const { api, notices } = getConsole()
  let key = $state<string>()
  const access = $derived({ gateway: gateway.url, ...(gateway.needs_ca && { ca: 'ca.pem' }) })
  const command = $derived(callExample(endpoint))
  const examples = $derived({
    curl: curlExample(endpoint, access),
    Python: pythonExample(endpoint, access),
    ...(endpoint.protocols.includes('oip') && { tritonclient: tritonExample(endpoint, access) }),
    ...(command && { CLI: command }),
  })

  async function createKey() {
    const body = { name: `api-key-${Date.now().toString(36)}`, scopes: ['endpoint:call'] }
    key = (await api.call('tokens.create', { body }).catch((error) => notices.bad(t.keyNotCreated, error)))
      ?.token
  }
</script>

<div class="stack">
  {#if endpoint.model_task === 'chat'}<p><RichText text={t.chatClients} /></p>{/if}
  <Card title={t.apiKey}>
    {#snippet aside()}<Button small disabled={Boolean(key)} onclick={() => void createKey()}>
        {t.createKey}
      </Button>{/snippet}
    <p role="status"><RichText text={key ? t.keyCreated : t.keyHint} /></p>
    {#if key}<CodeBlock code="export {apiKeyVariable}={key}" />{/if}
  </Card>
  {#if gateway.needs_ca}
    <Card title="CA">
      {#snippet aside()}<Button small download href={urlOf(routes['ca.get'], {})}>
          {t.downloadCa}
        </Button>{/snippet}
      <RichText text={t.trust} />
    </Card>
  {/if}
  {#each Object.entries(examples) as [title, text] (title)}<Card {title}>
      <CodeBlock code={text} />
    </Card>{/each}
</div>
