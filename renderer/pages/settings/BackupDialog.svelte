<script lang="ts">
  import { urlOf } from '../../../contract/api/client.ts'
  import { routes } from '../../../contract/api/routes.ts'
  import { shortestPassphrase } from '../../../contract/cluster/passphrase.ts'
  import { getConsole } from '../../app/context.ts'
  import { t } from '../../messages/backup.ts'
  import { inDesktop } from '../../api/desktop.ts'
  import { downloads } from '../../state/downloads.svelte.ts'
  import FormDialog from '../../ui/FormDialog.svelte'
  import { save } from '../../ui/save.ts'
  import TextField from '../../ui/TextField.svelte'

  const { close }: { close: () => void } = $props()
  const { api, notices, login } = getConsole()
  let passphrase = $state('')
  let again = $state('')
  const differs = $derived(again !== '' && again !== passphrase)

  async function take(): Promise<undefined> {
    // Loaded on demand, because only backups need Argon2.
    const { backupKey } = await import('./passphrase.ts')
    const body = JSON.stringify(await backupKey(passphrase))
    const day = new Date().toISOString().slice(0, 10)
    const file = `${login.version?.cluster.name ?? 'cluster'}-${day}.backup`
    if (inDesktop())
      return void downloads.start({ name: file, url: urlOf(routes['cluster.backup'], {}), json: body })
    const headers = { 'content-type': 'application/json' }
    const response = await api.raw('cluster.backup', { headers }, body)
    // Download the whole backup before saving it, so that an interruption leaves no partial file.
    save(file, await response.blob())
    notices.good(t.downloaded(file))
  }
</script>

<FormDialog
  title={t.downloadBackup}
  save={take}
  {close}
  verb={t.download}
  lacking={passphrase.length < shortestPassphrase || again !== passphrase}
>
  <p>{t.description}</p>
  <TextField
    label={t.passphrase}
    hint={t.passphraseHint(shortestPassphrase)}
    type="password"
    autocomplete="new-password"
    bind:value={passphrase}
  />
  <TextField
    label={t.confirmPassphrase}
    error={differs ? t.mismatch : undefined}
    type="password"
    autocomplete="new-password"
    bind:value={again}
  />
</FormDialog>
