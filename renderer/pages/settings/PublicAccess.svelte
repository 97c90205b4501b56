<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/public-access.ts'
  import Button from '../../ui/Button.svelte'
  import Card from '../../ui/Card.svelte'
  import Facts from '../../ui/Facts.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import ProblemView from '../../ui/ProblemView.svelte'
  import { Reading } from '../../ui/read.svelte.ts'
  import TextFields from '../../ui/TextFields.svelte'
  import { listFrom } from '../security/policy.ts'

  const { api } = getConsole()
  const reading = new Reading(() => api.call('publicAccess.get', {}))
  void reading.refresh()
  const urls = $derived(reading.value?.urls.join(', ') ?? '')
  const own = $derived(reading.value?.certificate)
  const facts = $derived([
    { name: t.urls, value: urls || t.none },
    {
      name: t.certificate,
      value: own ? t.validUntil(own.names.join(', '), own.expires_at.slice(0, 10)) : t.none,
    },
  ])
  const blank = { urls: '', action: 'keep', certificate: '', key: '' }
  let form = $state(blank)
  let isEditing = $state(false)
  const fields = $derived({
    urls: { label: t.urls, hint: t.urlsHint, example: 'https://ml.example.org', optional: true },
    action: {
      label: t.certificate,
      options: Object.entries({ keep: t.keep, install: t.install, remove: t.remove }),
    },
    certificate: form.action === 'install' && { label: t.chain, at: '/tls/certificate', rows: 4 },
    key: form.action === 'install' && { label: t.key, at: '/tls/key', rows: 4 },
  })

  function edit() {
    form = { ...blank, urls }
    isEditing = true
  }

  async function save(): Promise<undefined> {
    const { action, certificate, key } = form
    const tls = action === 'install' ? { certificate, key } : null
    await api.call('publicAccess.update', {
      body: { urls: listFrom(form.urls), ...(action !== 'keep' && { tls }) },
    })
    await reading.refresh()
  }
</script>

<Card title={t.title}>
  {#snippet aside()}<Button small disabled={!reading.value} onclick={edit}>{t.edit}</Button>{/snippet}
  {#if reading.value}<Facts {facts} />{:else if reading.problem}<ProblemView problem={reading.problem} />{/if}
</Card>
{#if isEditing}<FormDialog title={t.title} close={() => (isEditing = false)} {save}>
    <TextFields bind:form {fields} />
  </FormDialog>{/if}
