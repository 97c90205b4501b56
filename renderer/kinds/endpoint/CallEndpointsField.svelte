<script lang="ts">
  import { t } from '../../messages/endpoints.ts'
  import TextField from '../../ui/TextField.svelte'

  /** The field `call_endpoints` of experiments, sessions and endpoints. Its value is "yes" or empty. */
  let { value = $bindable() }: { value: string } = $props()
  const options = [
    ['', t.notAllowed],
    ['yes', t.allowed],
  ] as const
</script>

<TextField label={t.calls} hint={t.callsHint} at="/call_endpoints" {options} bind:value />
