<script lang="ts">
  import { isStorePath } from '../../../contract/cluster/store-path.ts'
  import { t } from '../../messages/hosts.ts'
  import TextField from '../../ui/TextField.svelte'

  let { value = $bindable() }: { value: string } = $props()
</script>

<TextField
  label={t.storeDir}
  hint={t.storeDirHint}
  error={value && !isStorePath(value) ? t.storeDirWrong : undefined}
  bind:value
  example="/raid/submarine"
  class="mono"
  optional
/>
