<script lang="ts">
  import { RegistryInput } from '../../../contract/cluster/images.ts'
  import { fieldErrors } from '../../../contract/api/problem-schema.ts'
  import { getConsole } from '../../app/context.ts'
  import { registries } from '../../messages/images.ts'
  import { words } from '../../messages/words.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import TextField from '../../ui/TextField.svelte'

  const { hosts, close }: { hosts: readonly string[]; close: () => void } = $props()
  const { api, notices } = getConsole()
  let host = $state('')
  let user = $state('')
  let password = $state('')
  let ca = $state('')
  let insecure = $state(false)
  const body = $derived({
    host: host.trim(),
    ...(user ? { user } : {}),
    ...(password ? { password } : {}),
    ...(ca.trim() ? { ca } : {}),
    insecure,
  })
  const errors = $derived.by(() => {
    const checked = RegistryInput.safeParse(body)
    return checked.success ? [] : fieldErrors(checked.error)
  })
  /** Returns a field's error, unless the field is still empty. */
  const at = (pointer: string, text: string) =>
    text ? errors.find((error) => error.pointer === pointer)?.message : undefined

  async function save(): Promise<string | undefined> {
    await api.call('registries.add', { body })
    notices.good(registries.registryAdded(body.host))
    return undefined
  }
</script>

<FormDialog title={registries.add} {close} {save} lacking={errors.length > 0}>
  <TextField
    label={registries.host}
    hint={hosts.includes(body.host) ? words.replaces(body.host) : registries.hostHint}
    error={at('/host', host)}
    bind:value={host}
    example="registry.lab:5000"
  />
  <TextField label={words.user} optional bind:value={user} />
  <TextField
    label={registries.password}
    optional
    hint={registries.passwordHint}
    error={at('/password', user || password)}
    type="password"
    bind:value={password}
    autocomplete="new-password"
  />
  <TextField label={registries.ca} optional hint={registries.caHint} rows={3} bind:value={ca} />
  <label>
    <input type="checkbox" bind:checked={insecure} />
    {registries.insecure}
  </label>
  {#if at('/insecure', ca)}<p class="wrong" role="alert">{at('/insecure', ca)}</p>{/if}
</FormDialog>

<style>
  .wrong {
    color: var(--bad);
    font-size: var(--size-s);
  }
</style>
