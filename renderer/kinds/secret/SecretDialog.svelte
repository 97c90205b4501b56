<script lang="ts">
  import { untrack } from 'svelte'
  import { createOnly } from '../../../contract/api/resource-client.ts'
  import { mostSecretBytes, type Secret, secretKinds } from '../../../contract/kinds/secret.ts'
  import { getConsole } from '../../app/context.ts'
  import { t as common } from '../../messages/resources.ts'
  import { secretKinds as kinds, t } from '../../messages/secrets.ts'
  import { words } from '../../messages/words.ts'
  import Field from '../../ui/Field.svelte'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'
  import TextFields from '../../ui/TextFields.svelte'
  import { type SecretKind, valueOf } from './value.ts'

  /** `secret` is the one to update, or undefined to create one. */
  const { secret, close }: { secret: Secret | undefined; close: () => void } = $props()
  const { api, notices } = getConsole()
  const before = untrack(() => secret)
  let name = $state(before?.id ?? '')
  let kind = $state<SecretKind>(before?.kind ?? 'generic')
  let principal = $state(before?.principal ?? '')
  let server = $state({ url: before?.url ?? '', known_hosts: before?.known_hosts ?? '' })
  const hasServer = $derived(kind === 'generic' || kind === 'git' || !!before?.url)
  const isSsh = $derived(hasServer && /^ssh:|^[\w.-]+@/.test(server.url.trim()))
  const serverFields = $derived({
    url: hasServer && { label: t.url, hint: t.urlHint, optional: true, example: 'https://git.lab.example' },
    known_hosts: (isSsh || !!before?.known_hosts) && { label: t.knownHosts, hint: t.knownHostsHint, rows: 2 },
  })
  let team = $state('')
  let description = $state(before?.description ?? '')
  let value = $state('')
  /** An input would replace the line breaks of a pasted key. */
  let pasted = $state('')
  let files = $state<FileList>()
  const file = $derived(files?.[0])
  const large = $derived((file?.size ?? 0) > mostSecretBytes)

  function paste(event: ClipboardEvent) {
    const text = event.clipboardData?.getData('text') ?? ''
    if (!/[\r\n]/.test(text.trim())) return
    event.preventDefault()
    ;[pasted, value] = [text, '']
  }

  async function save(): Promise<string | undefined> {
    const given = file ? await valueOf(file) : { value: value || pasted, encoding: 'text' as const }
    const about = {
      kind,
      ...(kind === 'keytab' && principal ? { principal: principal.trim() } : {}),
      url: (serverFields.url && server.url.trim()) || undefined,
      known_hosts: (serverFields.known_hosts && server.known_hosts.trim()) || undefined,
      description,
      ...(!before && team.trim() ? { team: team.trim() } : {}),
    }
    const params = { secret: name.trim() }
    const { id } = await api.call('secrets.put', {
      params,
      body: { ...given, ...about },
      headers: before ? {} : createOnly,
    })
    notices.good(common.saved(id))
    return undefined
  }
</script>

<FormDialog
  title={before ? common.editOne(before.id) : t.create}
  {close}
  {save}
  lacking={!name.trim() || large || (!file && !value && !pasted)}
>
  {#if !before}
    <TextField label={words.name} at="/path/secret" hint={t.nameHint} bind:value={name} />
    <Field label={t.kind} hint={t.kindHint}>
      {#snippet children(control)}
        <select {...control} bind:value={kind}>
          {#each secretKinds.filter((one) => one !== 'storage') as one (one)}<option value={one}>
              {kinds[one]}
            </option>{/each}
        </select>
      {/snippet}
    </Field>
  {/if}
  {#if kind === 'keytab'}
    <TextField label={t.principal} at="/principal" optional hint={t.principalHint} bind:value={principal} />
  {/if}
  <TextFields bind:form={server} fields={serverFields} />
  <TextField
    label={t.value}
    at="/value"
    hint={pasted && !value ? t.pasted(pasted.trim().split('\n').length) : t.valueHint}
    onpaste={paste}
    oninput={() => (pasted = '')}
    type="password"
    autocomplete="new-password"
    disabled={file !== undefined}
    bind:value
  />
  <Field label={t.orFile} optional error={large ? t.tooLarge(mostSecretBytes / 1024) : undefined}>
    {#snippet children(control)}<input {...control} type="file" bind:files />{/snippet}
  </Field>
  {#if !before}
    <TextField label={words.team} at="/team" optional hint={common.teamHint} bind:value={team} />
  {/if}
  <TextField label={common.description} at="/description" optional bind:value={description} />
</FormDialog>
