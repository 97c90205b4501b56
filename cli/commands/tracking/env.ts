import { type Command, Option } from 'commander'
import { mlflowVariables } from '../../../contract/tracking/mlflow.ts'
import { ownWandbVariable, wandbVariables } from '../../../contract/tracking/wandb.ts'
import { memberOrigins } from '../../../client/address.ts'
import { systemCas } from '../../../client/pool.ts'
import { print } from '../../output/print.ts'
import { saveBundle, saveCa, verifiedOrigin } from '../../serving/gateway.ts'
import { type CommonOptions, connected, type Tool, verb } from '../../tool.ts'
import { createTemporaryToken } from '../serving/api-key.ts'
import { usesSessionLogin } from '../../connection/open.ts'

const tracking = { name: 'submarine env', days: 30, scopes: ['project:*', 'model:*'] }

const shells = {
  sh: (name: string, value: string) => `export ${name}='${value.replaceAll("'", "'\\''")}'\n`,
  powershell: (name: string, value: string) => `$env:${name} = '${value.replaceAll(/['‘-‛]/g, '$&$&')}'\n`,
}

function forWandb(terminal: Tool['terminal'], origin: string, token: string, bundle: string | false) {
  const own = ownWandbVariable(terminal.env)
  if (own) {
    terminal.err(
      `note: ${own} is set, so wandb is not connected to the cluster. Unset it to connect wandb.\n`,
    )
    return {}
  }
  const variables = { ...wandbVariables(origin, token), WANDB_ERROR_REPORTING: 'false' }
  return bundle ? { ...variables, SSL_CERT_FILE: bundle, REQUESTS_CA_BUNDLE: bundle } : variables
}

export function envVerb(program: Command, tool: Tool): void {
  const { terminal } = tool
  verb(
    program,
    'env',
    'Print the variables that connect MLflow and wandb\n\nThey include a new token for projects, runs and models, which expires after 30 days.',
  )
    .addOption(
      new Option('--shell <name>', 'Syntax of the output')
        .choices(Object.keys(shells))
        .default(process.platform === 'win32' ? 'powershell' : 'sh'),
    )
    .addHelpText(
      'after',
      '\nExamples:\n  eval "$(submarine env)"\n  submarine env --shell powershell | Invoke-Expression',
    )
    .action((options: CommonOptions & { shell: keyof typeof shells }) =>
      connected(tool, options, async (connection) => {
        if (usesSessionLogin(connection))
          return terminal.err('note: MLflow and wandb are already connected in a session.\n')
        const { client, transport } = connection
        const members = await memberOrigins(client)
        const { origin, ca } = await verifiedOrigin(terminal, connection, transport.answering ?? '', members)
        // MLflow ignores the system's trust store, which may have the company CA that signed a public name.
        const trusted =
          ca ?? (origin.startsWith('https:') && (await saveCa(terminal, 'system', systemCas().join('\n'))))
        const created = await createTemporaryToken(client, tracking)
        if (!created)
          terminal.err('warning: Cannot create a token, so the variables include your current one.\n')
        const token = created?.token ?? transport.token ?? ''
        const bundle = trusted && (await saveBundle(terminal, trusted))
        const variables = {
          ...mlflowVariables(origin, token),
          ...(bundle && { MLFLOW_TRACKING_SERVER_CERT_PATH: bundle }),
          MLFLOW_DISABLE_TELEMETRY: 'true',
          ...forWandb(terminal, origin, token, bundle),
        }
        print(terminal, options.output, variables, () =>
          Object.entries(variables)
            .map(([name, value]) => shells[options.shell](name, value))
            .join(''),
        )
      }),
    )
}
