<script lang="ts">
  import type { Component } from 'svelte'
  import Button from './Button.svelte'
  import Confirm from './Confirm.svelte'

  interface Props {
    /** On the button, and on the one that confirms. */
    verb: string
    /** For buttons that stand in each row of a list. */
    label?: string
    /** The question, and what will come of it. */
    title: string
    effect: string
    icon?: Component<{ size?: number }>
    /** danger: it takes something away. */
    kind?: 'danger' | 'primary'
    /** Absent: it cannot be done now, and `effect` says why. */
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
  onclick={() => (asking = true)}>{verb}</Button
>
<Confirm open={asking} {title} {verb} {kind} close={() => (asking = false)} confirm={act}>{effect}</Confirm>
