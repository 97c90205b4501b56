<script lang="ts">
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/users.ts'
  import CodeBlock from '../../ui/CodeBlock.svelte'
  import { fingerprint } from '../login/fingerprint.ts'

  /** Shows what a user needs for the first login, as a text to copy. */
  const { name, password }: { name: string; password: string } = $props()
  const { cluster, login } = getConsole()
  // The desktop app's address, and that of a tunnel, work only on the admin's computer.
  const isShared = location.protocol === 'https:' && !/^(localhost|127\.|\[::1])/.test(location.hostname)
  const node = $derived(cluster.info?.members.find(({ tie_breaker, reachable }) => !tie_breaker && reachable))
  const address = $derived(isShared || !node ? location.origin : `https://${node.address}`)
</script>

<p>{t.sendInvitation}</p>
<CodeBlock code={t.invitationText(address, name, password, fingerprint(login.version?.ca_sha256 ?? ''))} />
