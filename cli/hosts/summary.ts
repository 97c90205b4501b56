import { counted } from '../../contract/grammar/counted.ts'
import { routeArguments } from '../../client/ssh-target.ts'
import { formatFingerprint } from '../../client/trust.ts'
import { plain } from '../output/table.ts'
import type { CreateResult } from './host-batch.ts'

/** Returns the last lines of `cluster create`: what the admin must save, and the next steps. */
export function createdSummary(created: CreateResult, passwordFile: string | undefined): string {
  const { cluster, nodes, origin, password, ca_sha256, ssh } = created
  const elsewhere =
    passwordFile === undefined ? 'shown by an earlier run' : `the first line of ${passwordFile}`
  const join = 'submarine cluster join user@host   Add a node. Three nodes tolerate 1 node failure.'
  return [
    `\nCluster ${plain(cluster.name)} is ready with ${counted(nodes.length, 'node')}. You are logged in as admin.`,
    '',
    ...(ssh ? tunnelLines(ssh, new URL(origin).host) : []),
    'Next steps:',
    '  submarine demo                     Train a small model. Needs no registry.',
    '  submarine user create NAME         Add a user. Users install the CLI from the console.',
    '  submarine cluster backup --help    Set up backups.',
    ...(nodes.length < 3 ? [`  ${join}`] : []),
    '',
    `Address:         ${origin}`,
    `Admin password:  ${password === null ? `(${elsewhere})` : `${password}  (save it now: it cannot be shown again)`}`,
    `CA fingerprint:  ${formatFingerprint(ca_sha256)}`,
    '',
  ].join('\n')
}

const tunnelLines = (ssh: string, address: string): string[] => [
  `This computer cannot reach the cluster directly, so the CLI connects through ${ssh} with SSH.`,
  'To open the console at https://localhost:7460, run:',
  `  ssh -N -L 7460:${address} ${routeArguments(ssh).join(' ')}`,
  '',
]
