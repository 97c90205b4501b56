<script lang="ts">
  import type { Component } from 'svelte'
  import Button from './Button.svelte'
  import Confirm from './Confirm.svelte'

  interface Props {
    /** The text of this button and of the confirmation button. */
    verb: string
    /** The accessible name, for buttons in table rows. */
    label?: string
    /** The title of the confirmation dialog. */
    title: string
    effect: string
    icon?: Component<{ size?: number }>
    /** Use `danger` for destructive actions. */
    kind?: 'danger' | 'primary'
    /** Omit this if the action is not possible. `effect` should then say why. */
    act: (() => Promise<void>) | undefined
  }
  const { verb, label, title, effect, icon, kind = 'danger', act }: Props = $props()
  let asking = $state(false)
</script>

<Button
  small={label !== undefined}
  {kind}
  {...label === undefined ? {} : { label }}
  {...icon ? { icon } : {}}
  onclick={() => (asking = true)}
>
  {verb}
</Button>
<Confirm open={asking} {title} {verb} {kind} close={() => (asking = false)} confirm={act}>{effect}</Confirm>
