<script lang="ts">
  import { render } from '../../../contract/messages/hosts.ts'
  import type { HostQuestion } from '../../../main/bridge/hosts.ts'
  import { askDesktop } from '../../api/desktop.ts'
  import { language } from '../../messages/language.ts'
  import { t } from '../../messages/hosts.ts'
  import Button from '../../ui/Button.svelte'
  import CopyButton from '../../ui/CopyButton.svelte'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import TextField from '../../ui/TextField.svelte'

  const { target, question }: { target: string; question: HostQuestion } = $props()
  let secret = $state('')

  const titles = {
    host_key: t.verifyHostKey,
    login: t.loginNeeded,
    sudo: t.sudoNeeded,
    passphrase: t.passphraseNeeded,
  }
  const answers = { login: 'password', sudo: 'sudoPassword', passphrase: 'passphrase' } as const

  function answer(event: SubmitEvent) {
    event.preventDefault()
    const { kind, fingerprint } = question
    const said = kind === 'host_key' ? { hostKey: fingerprint ?? '' } : { [answers[kind]]: secret }
    secret = ''
    void askDesktop('hosts.answer', { target, ...said })
  }
</script>

<form onsubmit={answer}>
  <h3>{titles[question.kind]}</h3>
  {#if question.kind === 'host_key'}
    <p class="mono key">
      {question.fingerprint}
      <CopyButton text={question.fingerprint ?? ''} what={t.fingerprint} />
    </p>
    <p>{t.fingerprintWhy}</p>
    <CodeBlock code="for key in /etc/ssh/ssh_host_*.pub; do ssh-keygen -lf $key; done" />
    <div><Button kind="primary" type="submit">{t.trustHost}</Button></div>
  {:else}
    <p>{render(question.message, language)}</p>
    <TextField
      label={question.kind === 'passphrase' ? t.passphrase : t.password}
      hint={t.passwordReuse}
      bind:value={secret}
      type="password"
      required
    />
    <div><Button kind="primary" type="submit">{t.continue}</Button></div>
  {/if}
</form>

<style>
  form {
    display: grid;
    gap: 0.6rem;
    padding: 0.875rem;
    border-radius: var(--radius);
    background: var(--accent-soft);
  }
  p {
    color: var(--text-2);
    overflow-wrap: anywhere;
  }
  .key {
    font-weight: 600;
    color: var(--text);
  }
</style>
