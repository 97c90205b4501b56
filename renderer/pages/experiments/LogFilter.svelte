<script lang="ts">
  import { parseSince } from '../../../contract/grammar/since.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/experiments.ts'

  const { router } = getConsole()
  const since = $derived(router.query('since'))
  const isInvalid = $derived(since !== '' && parseSince(since, Date.now()) === undefined)
</script>

<!-- Each change reads the whole log on its node, so it takes effect on Enter and not on every key. -->
<input
  type="text"
  maxlength="200"
  aria-label={t.logFilter}
  placeholder={t.logFilter}
  value={router.query('grep')}
  onchange={(event) => router.turnTo({ grep: event.currentTarget.value })}
/>
<input
  type="text"
  aria-label={t.logSince}
  aria-invalid={isInvalid}
  placeholder={t.logSinceHint}
  value={since}
  onchange={(event) => router.turnTo({ since: event.currentTarget.value.trim() })}
/>
{#if isInvalid}<span role="alert">{t.logSinceInvalid}</span>{/if}

<style>
  input {
    width: 15rem;
    max-width: 100%;
  }
  span {
    font-size: var(--size-s);
    color: var(--text-2);
  }
</style>
