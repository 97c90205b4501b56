<script lang="ts">
  import { routes } from '../../../contract/api/routes.ts'
  import { urlOf } from '../../../contract/api/client.ts'
  import { t } from '../../messages/login.ts'
  import CopyButton from '../../ui/CopyButton.svelte'
  import RichText from '../../ui/RichText.svelte'
  import { fingerprint } from './fingerprint.ts'

  const { digest }: { digest: string } = $props()
  const shown = $derived(fingerprint(digest))
</script>

<details>
  <summary>{t.warns}</summary>
  <p>
    <RichText text={t.trust}>
      {#snippet certificate()}<a href={urlOf(routes['ca.get'], {})} download="submarine-ca.pem">
          {t.certificate}
        </a>{/snippet}
    </RichText>
  </p>
  <p class="mono">{shown} <CopyButton text={shown} what={t.fingerprint} /></p>
</details>

<style>
  details {
    margin-top: 0.875rem;
  }
  summary {
    font-weight: 560;
    color: var(--text);
    cursor: pointer;
  }
  p {
    margin-top: 0.375rem;
  }
  .mono {
    padding: 0.5rem 0.625rem;
    border-radius: var(--radius-s);
    background: var(--sunken);
    overflow-wrap: anywhere;
    line-height: 1.6;
  }
</style>
