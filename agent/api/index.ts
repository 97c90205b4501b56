import { BuildService } from '../kinds/environment/builds.ts'
import { NotebookService } from '../kinds/notebook/service.ts'
import { SessionService } from '../kinds/notebook/sessions.ts'
import { EventFileService } from '../kinds/notebook/event-files.ts'
import { TensorBoardService } from '../kinds/notebook/tensorboard.ts'
import { createWorkspace } from '../kinds/notebook/workspace.ts'
import { recordFailedTasks } from './tracking/failed-tasks.ts'
import { RunFiles } from './tracking/files.ts'
import { RunQueries } from './tracking/queries.ts'
import { RunService } from './tracking/runs.ts'
import { createArtifacts } from './workloads/artifacts.ts'
import { createAudit } from './cluster/audit.ts'
import { createBrowserLogin } from './users/browser-login.ts'
import { createBlobs } from './blobs.ts'
import { createCliInstaller } from './cluster/cli-installer.ts'
import { createClusterService } from './cluster/cluster.ts'
import type { ServiceDeps } from './context.ts'
import { createExplanations } from './workloads/explanations.ts'
import { createEvents } from './events.ts'
import { createExperiments } from './workloads/experiments.ts'
import { createDemo } from './workloads/demo.ts'
import { createDirectories } from './users/directories.ts'
import { OidcClients } from './identity/oidc.ts'
import { ProviderSecrets } from './identity/secrets.ts'
import { createIdentityProviders } from './users/identity-providers.ts'
import { createPublicAccess } from './cluster/public-access.ts'
import { createGateways } from './cluster/gateways.ts'
import { createImages } from './images/images.ts'
import { createLogs } from './workloads/logs.ts'
import { createMetrics } from './workloads/metrics.ts'
import { createMonitoring } from './cluster/monitoring.ts'
import { createNodes } from './cluster/nodes.ts'
import { createQueues } from './cluster/queues.ts'
import { createAccount } from './users/account.ts'
import { createEnvironmentDefaults } from '../kinds/environment/service.ts'
import { BackupService } from './cluster/backups.ts'
import { EndpointService } from '../kinds/endpoint/service.ts'
import { ModelService } from '../kinds/model/service.ts'
import { HubImports } from '../kinds/model/hub/imports.ts'
import { VolumeService } from '../kinds/volume/service.ts'
import { ResourceService } from './resources.ts'
import type { KindName } from '../../contract/kinds/index.ts'
import { createKerberos } from './cluster/kerberos.ts'
import { createServingRuntimes } from '../kinds/endpoint/runtimes.ts'
import { createPolicy } from './cluster/policy.ts'
import { ImageUploads } from './images/uploads.ts'
import { createRegistries } from './images/registries.ts'
import { createShells } from './shells/shells.ts'
import { createSharing } from './workloads/sharing.ts'
import { createStorage } from './storage.ts'
import { createTeams } from './users/teams.ts'
import { TokenUse } from './access/token-use.ts'
import { createTokens } from './users/tokens.ts'
import { createUpgrade } from './cluster/upgrade.ts'
import { createUsage } from './cluster/usage.ts'
import { createUsers } from './users/users.ts'
import { Watch } from './watch.ts'
import { DatasetService } from '../kinds/dataset/service.ts'
import { StorageLogins } from '../kinds/storage/service.ts'
import { DownloadService } from './data/downloads.ts'
import { OutputLocationService } from '../kinds/storage/outputs.ts'
import { TemplateService } from '../kinds/template/service.ts'
import { flowController } from '../kinds/flow/controller.ts'
import { PipelineDriver } from '../kinds/flow/pipeline.ts'
import { FlowService } from '../kinds/flow/service.ts'
import { sweepDriver } from '../kinds/flow/sweep.ts'
import { ComputeService } from '../kinds/compute/service.ts'
import { NotificationService } from '../kinds/notification/service.ts'
import { ScheduleService } from '../kinds/schedule/service.ts'

export type { Consistency, ServiceDeps } from './context.ts'

export type Services = ReturnType<typeof createServices>

/** The API's services, independent of the protocol. Every method takes the calling actor. */
export function createServices(deps: ServiceDeps) {
  const watch = new Watch(deps)
  const audit = createAudit(deps)
  const cluster = createClusterService(deps)
  const shells = createShells(deps, audit)
  const use = new TokenUse(deps.cluster, deps.now ?? Date.now)
  const secrets = new ProviderSecrets(deps)
  const clients = new OidcClients(deps.now ?? Date.now)
  const [images, blobs, experiments] = [createImages(deps), createBlobs(deps), createExperiments(deps)]
  const endpoints = new EndpointService(deps)
  const templates = new TemplateService(deps)
  const notebooks = new NotebookService(deps)
  const [datasets, downloads] = [new DatasetService(deps), new DownloadService(deps)]
  const notifications = new NotificationService(deps)
  const computes = new ComputeService(deps)
  const specialized: Partial<Record<KindName, unknown>> = {
    compute: computes,
    endpoint: endpoints,
    template: templates,
    notebook: notebooks,
    notification: notifications,
    schedule: new ScheduleService(deps, experiments),
    dataset: datasets,
  }
  const imageUploads = new ImageUploads(deps, images)
  const hubImports = new HubImports(deps, blobs)
  const runs = new RunService(deps, audit)
  const runQueries = new RunQueries(deps, runs)
  const runFiles = new RunFiles(deps, runs, runQueries)
  const models = new ModelService(deps, runFiles)
  const stopRecording = recordFailedTasks(deps, runs)
  return {
    account: createAccount(deps, use, createDirectories(deps, secrets)),
    identityProviders: createIdentityProviders(deps, secrets, clients),
    browserLogin: createBrowserLogin(deps, secrets, clients),
    users: createUsers(deps),
    teams: createTeams(deps),
    tokens: createTokens(deps, use),
    sharing: createSharing(deps),
    cluster,
    cliInstaller: createCliInstaller(deps, cluster),
    audit,
    nodes: createNodes(deps),
    publicAccess: createPublicAccess(deps),
    gateways: createGateways(deps),
    experiments,
    flows: new FlowService(deps),
    flowController: flowController(deps, {
      pipeline: new PipelineDriver(deps, models, endpoints),
      sweep: sweepDriver(deps),
    }),
    templates,
    computes,
    notifications,
    demo: createDemo(deps, { images, blobs, experiments }),
    explanations: createExplanations(deps),
    events: createEvents(deps),
    logs: createLogs(deps),
    metrics: createMetrics(deps, runs, runQueries),
    runs,
    runQueries,
    runFiles,
    artifacts: createArtifacts(deps),
    monitoring: createMonitoring(deps),
    blobs,
    images,
    imageUploads,
    registries: createRegistries(deps),
    servingRuntimes: createServingRuntimes(deps),
    policy: createPolicy(deps),
    kerberos: createKerberos(deps),
    environmentDefaults: createEnvironmentDefaults(deps),
    builds: new BuildService(deps),
    notebooks,
    sessions: new SessionService(deps, audit),
    tensorBoards: new TensorBoardService(deps),
    eventFiles: new EventFileService(deps),
    workspace: createWorkspace(deps, blobs),
    models,
    mlflow: { deps, runs, runQueries, runFiles, models },
    hubImports,
    volumes: new VolumeService(deps),
    datasets,
    storageLogins: new StorageLogins(deps),
    backups: new BackupService(deps),
    outputLocation: new OutputLocationService(deps),
    downloads,
    endpoints,
    resources: <K extends KindName>(kind: K): ResourceService<K> =>
      (specialized[kind] ?? new ResourceService(deps, kind)) as ResourceService<K>,
    shells,
    queues: createQueues(deps),
    upgrade: createUpgrade(deps),
    usage: createUsage(deps),
    storage: createStorage(deps),
    watch,
    close: async (): Promise<void> => {
      await shells.stop()
      stopRecording()
      watch.close()
      use.close()
      imageUploads.close()
      hubImports.close()
      downloads.close()
      audit.close()
    },
  }
}
