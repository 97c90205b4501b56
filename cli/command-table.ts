import type { Command } from 'commander'
import type { KindName } from '../contract/kinds/index.ts'
import type { KindCommand } from './kinds/kind-command.ts'
import type { Tool } from './tool.ts'

type AddCommand = (parent: Command, tool: Tool) => unknown

async function kind<K extends KindName>(name: K, command: KindCommand<K>): Promise<AddCommand> {
  const { resourceVerbs } = await import('./verbs/resources.ts')
  return (parent, tool) => resourceVerbs(parent, tool, name, command)
}

/** The loader of each command, by section of the help. `image registry` is added below `image`, and must follow it. */
export const commandTable: Record<string, Record<string, () => Promise<AddCommand>>> = {
  Start: {
    login: async () => (await import('./verbs/login.ts')).loginVerb,
    logout: async () => (await import('./verbs/login.ts')).logoutVerb,
    context: async () => (await import('./verbs/context.ts')).contextVerbs,
    account: async () => (await import('./verbs/account.ts')).accountVerbs,
    'account apache-proxy': async () => (await import('./verbs/apache-proxy.ts')).apacheProxyVerb,
    'account token': async () => (await import('./verbs/token.ts')).tokenVerbs,
    'account notification': async () =>
      kind('notification', (await import('./kinds/notification.ts')).notificationCommand),
    demo: async () => (await import('./verbs/run.ts')).demoVerb,
  },
  Run: {
    run: async () => (await import('./verbs/run.ts')).runVerb,
    ps: async () => (await import('./verbs/ps.ts')).psVerb,
    logs: async () => (await import('./verbs/experiment.ts')).logsVerb,
    stop: async () => (await import('./verbs/experiment.ts')).stopVerb,
    experiment: async () => (await import('./verbs/experiment.ts')).experimentVerbs,
    'experiment tensorboard': async () => (await import('./verbs/tensorboard.ts')).tensorBoardVerb,
    notebook: async () => kind('notebook', (await import('./kinds/notebook.ts')).notebookCommand),
  },
  Connect: {
    exec: async () => (await import('./verbs/exec.ts')).execVerb,
    attach: async () => (await import('./verbs/attach.ts')).attachVerb,
    cp: async () => (await import('./verbs/cp.ts')).cpVerb,
    ssh: async () => (await import('./verbs/ssh.ts')).sshVerb,
    'port-forward': async () => (await import('./verbs/port-forward.ts')).portForwardVerb,
  },
  Automate: {
    sweep: async () => (await import('./verbs/flows.ts')).sweepVerb,
    template: async () => kind('template', (await import('./kinds/template.ts')).templateCommand),
    schedule: async () => kind('schedule', (await import('./kinds/schedule.ts')).scheduleCommand),
  },
  Track: {
    runs: async () => (await import('./verbs/runs.ts')).runsVerbs,
    project: async () => kind('project', (await import('./kinds/project.ts')).projectCommand),
    env: async () => (await import('./verbs/env.ts')).envVerb,
  },
  Serve: {
    serve: async () => (await import('./verbs/serve.ts')).serveVerb,
    model: async () => kind('model', (await import('./kinds/model.ts')).modelCommand),
    endpoint: async () => kind('endpoint', (await import('./kinds/endpoint.ts')).endpointCommand),
    'endpoint api-key': async () => (await import('./verbs/api-key.ts')).apiKeyVerbs,
    'endpoint runtime': async () => (await import('./verbs/runtime.ts')).runtimeVerbs,
  },
  Data: {
    dataset: async () => kind('dataset', (await import('./kinds/dataset.ts')).datasetCommand),
    'dataset sql': async () => (await import('./verbs/sql.ts')).sqlVerb,
    volume: async () => kind('volume', (await import('./kinds/volume.ts')).volumeCommand),
    storage: async () => kind('storage', (await import('./kinds/storage.ts')).storageCommand),
    'storage mount': async () => (await import('./verbs/mount.ts')).mountVerbs,
    secret: async () => kind('secret', (await import('./kinds/secret.ts')).secretCommand),
  },
  Software: {
    environment: async () => kind('environment', (await import('./kinds/environment.ts')).environmentCommand),
    'environment kernel': async () => (await import('./verbs/kernel.ts')).kernelVerbs,
    image: async () => (await import('./verbs/image.ts')).imageVerbs,
    'image registry': async () => (await import('./verbs/registry.ts')).registryVerbs,
    mirror: async () => (await import('./verbs/mirror.ts')).mirrorVerbs,
  },
  Cluster: {
    cluster: async () => (await import('./verbs/cluster.ts')).clusterVerbs,
    'cluster queue': async () => (await import('./verbs/queue.ts')).queueVerbs,
    'cluster quota': async () => (await import('./verbs/quota.ts')).quotaVerbs,
    'cluster reservation': async () => (await import('./verbs/reservation.ts')).reservationVerbs,
    'cluster usage': async () => (await import('./verbs/usage.ts')).usageVerbs,
    'cluster compute': async () => kind('compute', (await import('./kinds/compute.ts')).computeCommand),
    'cluster event': async () => (await import('./verbs/cluster.ts')).eventVerbs,
    'cluster upgrade': async () => (await import('./verbs/upgrade.ts')).upgradeVerbs,
    node: async () => (await import('./verbs/cluster.ts')).nodeVerbs,
    doctor: async () => (await import('./verbs/doctor.ts')).doctorVerb,
    user: async () => (await import('./verbs/user.ts')).userVerbs,
    team: async () => (await import('./verbs/team.ts')).teamVerbs,
    admin: async () => (program) =>
      program.command('admin').description('Manage identity providers, policy and the audit log'),
    'admin identity-provider': async () =>
      (await import('./verbs/identity-provider.ts')).identityProviderVerbs,
    'admin kerberos': async () => (await import('./verbs/kerberos.ts')).kerberosVerbs,
    'admin policy': async () => (await import('./verbs/policy.ts')).policyVerbs,
    'admin audit': async () => (await import('./verbs/audit.ts')).auditVerbs,
    'admin bundle': async () => (await import('./verbs/bundle.ts')).bundleVerbs,
    agent: async () => (await import('./verbs/agent.ts')).agentVerbs,
  },
  Other: {
    completion: async () => (await import('./verbs/completion.ts')).completionVerb,
    help: async () => (await import('./verbs/help.ts')).helpVerb,
  },
}
