import type { Command } from 'commander'
import type { KindName } from '../contract/kinds/index.ts'
import type { KindCommand } from './commands/kind-command.ts'
import type { Tool } from './tool.ts'

type AddCommand = (parent: Command, tool: Tool) => unknown

async function kind<K extends KindName>(name: K, command: KindCommand<K>): Promise<AddCommand> {
  const { resourceVerbs } = await import('./commands/resources.ts')
  return (parent, tool) => resourceVerbs(parent, tool, name, command)
}

/** The loader of each command, by section of the help. `image registry` is added below `image`, and must follow it. */
export const commandTable: Record<string, Record<string, () => Promise<AddCommand>>> = {
  Start: {
    login: async () => (await import('./commands/account/login.ts')).loginVerb,
    logout: async () => (await import('./commands/account/login.ts')).logoutVerb,
    context: async () => (await import('./commands/account/context.ts')).contextVerbs,
    account: async () => (await import('./commands/account/account.ts')).accountVerbs,
    'account apache-proxy': async () => (await import('./commands/account/apache-proxy.ts')).apacheProxyVerb,
    'account token': async () => (await import('./commands/account/token.ts')).tokenVerbs,
    'account notification': async () =>
      kind('notification', (await import('./commands/account/notification.ts')).notificationCommand),
    demo: async () => (await import('./commands/experiments/run.ts')).demoVerb,
  },
  Run: {
    run: async () => (await import('./commands/experiments/run.ts')).runVerb,
    ps: async () => (await import('./commands/experiments/ps.ts')).psVerb,
    logs: async () => (await import('./commands/experiments/experiment.ts')).logsVerb,
    wait: async () => (await import('./commands/experiments/wait.ts')).waitVerb,
    stop: async () => (await import('./commands/experiments/experiment.ts')).stopVerb,
    experiment: async () => (await import('./commands/experiments/experiment.ts')).experimentVerbs,
    'experiment tensorboard': async () =>
      (await import('./commands/experiments/tensorboard.ts')).tensorBoardVerb,
    notebook: async () =>
      kind('notebook', (await import('./commands/notebooks/notebook.ts')).notebookCommand),
  },
  Connect: {
    exec: async () => (await import('./commands/connect/exec.ts')).execVerb,
    attach: async () => (await import('./commands/connect/attach.ts')).attachVerb,
    cp: async () => (await import('./commands/connect/cp.ts')).cpVerb,
    ssh: async () => (await import('./commands/connect/ssh.ts')).sshVerb,
    'port-forward': async () => (await import('./commands/connect/port-forward.ts')).portForwardVerb,
  },
  Automate: {
    sweep: async () => (await import('./commands/automation/flows.ts')).sweepVerb,
    template: async () =>
      kind('template', (await import('./commands/automation/template.ts')).templateCommand),
    schedule: async () =>
      kind('schedule', (await import('./commands/automation/schedule.ts')).scheduleCommand),
  },
  Track: {
    runs: async () => (await import('./commands/tracking/runs.ts')).runsVerbs,
    project: async () => kind('project', (await import('./commands/tracking/project.ts')).projectCommand),
    env: async () => (await import('./commands/tracking/env.ts')).envVerb,
  },
  Serve: {
    serve: async () => (await import('./commands/serving/serve.ts')).serveVerb,
    model: async () => kind('model', (await import('./commands/serving/model.ts')).modelCommand),
    endpoint: async () => kind('endpoint', (await import('./commands/serving/endpoint.ts')).endpointCommand),
    'endpoint api-key': async () => (await import('./commands/serving/api-key.ts')).apiKeyVerbs,
    'endpoint runtime': async () => (await import('./commands/serving/runtime.ts')).runtimeVerbs,
  },
  Data: {
    dataset: async () => kind('dataset', (await import('./commands/data/dataset.ts')).datasetCommand),
    'dataset sql': async () => (await import('./commands/data/sql.ts')).sqlVerb,
    volume: async () => kind('volume', (await import('./commands/data/volume.ts')).volumeCommand),
    storage: async () => kind('storage', (await import('./commands/data/storage.ts')).storageCommand),
    'storage mount': async () => (await import('./commands/data/mount.ts')).mountVerbs,
    secret: async () => kind('secret', (await import('./commands/data/secret.ts')).secretCommand),
    trash: async () => (await import('./commands/data/trash.ts')).trashVerbs,
  },
  Software: {
    environment: async () =>
      kind('environment', (await import('./commands/software/environment.ts')).environmentCommand),
    'environment kernel': async () => (await import('./commands/software/kernel.ts')).kernelVerbs,
    image: async () => (await import('./commands/software/image.ts')).imageVerbs,
    'image registry': async () => (await import('./commands/software/registry.ts')).registryVerbs,
    mirror: async () => (await import('./commands/software/mirror.ts')).mirrorVerbs,
  },
  Cluster: {
    cluster: async () => (await import('./commands/cluster/cluster.ts')).clusterVerbs,
    'cluster config': async () => (await import('./commands/cluster/config.ts')).configVerbs,
    'cluster queue': async () => (await import('./commands/scheduling/queue.ts')).queueVerbs,
    'cluster quota': async () => (await import('./commands/scheduling/quota.ts')).quotaVerbs,
    'cluster reservation': async () =>
      (await import('./commands/scheduling/reservation.ts')).reservationVerbs,
    'cluster usage': async () => (await import('./commands/scheduling/usage.ts')).usageVerbs,
    'cluster compute': async () =>
      kind('compute', (await import('./commands/cluster/compute.ts')).computeCommand),
    'cluster event': async () => (await import('./commands/cluster/cluster.ts')).eventVerbs,
    'cluster upgrade': async () => (await import('./commands/cluster/upgrade.ts')).upgradeVerbs,
    node: async () => (await import('./commands/cluster/cluster.ts')).nodeVerbs,
    doctor: async () => (await import('./commands/cluster/doctor.ts')).doctorVerb,
    user: async () => (await import('./commands/access/user.ts')).userVerbs,
    team: async () => (await import('./commands/access/team.ts')).teamVerbs,
    admin: async () => (program) =>
      program.command('admin').description('Manage identity providers, policy and the audit log'),
    'admin identity-provider': async () =>
      (await import('./commands/access/identity-provider.ts')).identityProviderVerbs,
    'admin kerberos': async () => (await import('./commands/access/kerberos.ts')).kerberosVerbs,
    'admin policy': async () => (await import('./commands/access/policy.ts')).policyVerbs,
    'admin hand-over': async () => (await import('./commands/access/handover.ts')).handoverVerb,
    'admin audit': async () => (await import('./commands/access/audit.ts')).auditVerbs,
    'admin bundle': async () => (await import('./commands/cluster/bundle.ts')).bundleVerbs,
    agent: async () => (await import('./commands/cluster/agent.ts')).agentVerbs,
  },
  Other: {
    completion: async () => (await import('./commands/help/completion.ts')).completionVerb,
    help: async () => (await import('./commands/help/help.ts')).helpVerb,
  },
}
