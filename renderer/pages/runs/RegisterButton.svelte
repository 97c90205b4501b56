<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import RegisterDialog from '../../kinds/model/RegisterDialog.svelte'
  import { t } from '../../messages/models.ts'
  import Button from '../../ui/Button.svelte'

  /** `run` is the ID of a run or of a logged model. */
  const { run, path }: { run: string; path?: string } = $props()
  const { login } = getConsole()
  let open = $state(false)
</script>

{#if login.may('models.register')}<Button small onclick={() => (open = true)}>{t.create}</Button>{/if}
{#if open}<RegisterDialog logged={{ run, path: path || undefined }} close={() => (open = false)} />{/if}
