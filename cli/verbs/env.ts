import { type Command, Option } from 'commander'
import { memberOrigins } from '../../onboarding/connection/address.ts'
import { systemCas } from '../../onboarding/connection/pool.ts'
import { print } from '../output/print.ts'
import { saveCa, verifiedOrigin } from '../serving/gateway.ts'
import { type CommonOptions, connected, type Tool, verb } from '../tool.ts'
import { createTemporaryToken } from './api-key.ts'

const tracking = { name: 'submarine env', days: 30, scopes: ['project:*', 'model:*'] }

const shells = {
  sh: (name: string, value: string) => `export ${name}='${value.replaceAll("'", "'\\''")}'\n`,
  powershell: (name: string, value: string) => `$env:${name} = '${value.replaceAll(/['‘-‛]/g, '$&$&')}'\n`,
}

export function envVerb(program: Command, tool: Tool): void {
  const { terminal } = tool
  verb(
    program,
    'env',
    'Print the variables that connect MLflow to the cluster\n\nThey include a new token for projects, runs and models, which expires after 30 days.',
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
        const { client, transport } = connection
        const members = await memberOrigins(client)
        const { origin, ca } = await verifiedOrigin(terminal, connection, transport.answering ?? '', members)
        // MLflow ignores the system's trust store, which may have the company CA that signed a public name.
        const trusted =
          ca ?? (origin.startsWith('https:') && (await saveCa(terminal, 'system', systemCas().join('\n'))))
        const created = await createTemporaryToken(client, tracking)
        if (!created)
          terminal.err('warning: Cannot create a token, so the variables include your current one.\n')
        const variables = {
          MLFLOW_TRACKING_URI: `${origin}/mlflow`,
          MLFLOW_TRACKING_TOKEN: created?.token ?? transport.token ?? '',
          ...(trusted && { MLFLOW_TRACKING_SERVER_CERT_PATH: trusted }),
          MLFLOW_DISABLE_TELEMETRY: 'true',
        }
        print(terminal, options.output, variables, () =>
          Object.entries(variables)
            .map(([name, value]) => shells[options.shell](name, value))
            .join(''),
        )
      }),
    )
}
