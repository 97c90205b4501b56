<script lang="ts">
  import type { DoctorCheck } from '../../../contract/cluster/doctor.ts'
  import { checkNames, t } from '../../messages/doctor.ts'
  import { localized } from '../../messages/localized.ts'
  import Badge from '../../ui/Badge.svelte'
  import RichText from '../../ui/RichText.svelte'

  const { result }: { result: DoctorCheck } = $props()
  const tones = { passed: 'good', warning: 'warn', failed: 'bad', skipped: 'neutral' } as const
</script>

<li>
  <span><Badge tone={tones[result.status]}>{t[result.status]}</Badge></span>
  <strong>{checkNames[result.check]}</strong>
  <div>
    <p class={{ muted: !result.fix }}><RichText text={localized(result)} /></p>
    {#if result.fix}
      <p>
        <strong>{t.fix}</strong>
        <RichText text={localized({ message: result.fix, text: result.fix_text })} />
      </p>
    {/if}
  </div>
</li>

<style>
  li {
    display: flex;
    flex-wrap: wrap;
    gap: 0.2rem 0.75rem;
    padding: 0.3rem 0;
  }
  span {
    width: 4.5rem;
  }
  strong {
    font-weight: 550;
  }
  li > strong {
    width: 7rem;
  }
  div {
    flex: 1 1 20rem;
    overflow-wrap: anywhere;
  }
</style>
