<script lang="ts">
  import { untrack } from 'svelte'
  import type { Endpoint } from '../../../contract/kinds/endpoint.ts'
  import { exampleRequest } from '../../../contract/serving/examples.ts'
  import { parseJsonValues } from '../../../contract/grammar/spelling.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/endpoints.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { EndpointCall } from './call.svelte.ts'
  import { parseJson } from './form.ts'

  const { endpoint }: { endpoint: Endpoint } = $props()
  const call = new EndpointCall(getConsole().api)
  const example = untrack(() => exampleRequest(endpoint))
  let form = $state({ path: example.path, json: JSON.stringify(example.body) ?? '' })
  const body = $derived(parseJson(form.json))
  const error = $derived(form.json.trim() && body === undefined ? t.invalidJson : undefined)
  const fields = $derived({
    path: { label: t.path },
    json: { label: t.body, hint: t.bodyHint, error, rows: 6 },
  })

  function send(event: SubmitEvent) {
    event.preventDefault()
    const path = form.path.trim().replace(/^\/?/, '/')
    void call.send(endpoint.id, {
      method: body === undefined ? 'GET' : 'POST',
      path,
      body: parseJsonValues(form.json),
    })
  }
</script>

<div class="stack">
  <Card>
    <form class="stack" onsubmit={send}>
      <TextFields bind:form {fields} />
      <div class="toolbar">
        <Button kind="primary" type="submit" busy={call.running} disabled={Boolean(error)}>{t.send}</Button>
        {#if call.running}<Button onclick={call.stop}>{t.stop}</Button>{/if}
        <span role="status">{call.running && !call.status ? t.waiting : ''}</span>
      </div>
    </form>
  </Card>
  {#if call.problem}<ProblemView problem={call.problem} />{/if}
  {#if call.status}<Card title={t.response(call.status)}><pre class="plain-text">{call.text}</pre></Card>{/if}
</div>
