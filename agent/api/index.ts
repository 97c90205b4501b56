import { BuildService } from '../kinds/environment/builds.ts'
import type { MlflowServices } from '../compat/mlflow/route.ts'
import { NotebookService } from '../kinds/notebook/api.ts'
import { SessionService } from './sessions/sessions.ts'
import { EventFileService } from './sessions/event-files.ts'
import { TensorBoardService } from './sessions/tensorboard.ts'
import { createWorkspace } from './sessions/workspace.ts'
import { recordFailedTasks } from './tracking/failed-tasks.ts'
import { RunFiles } from './tracking/files.ts'
import { RunQueries } from './tracking/queries.ts'
import { RunService } from './tracking/runs.ts'
import { type ArtifactService, createArtifacts } from './workloads/artifacts.ts'
import { type AuditService, createAudit } from './cluster/audit.ts'
import { type BrowserLoginService, createBrowserLogin } from './users/browser-login.ts'
import { type BlobService, createBlobs } from './blobs.ts'
import { type CliInstallerService, createCliInstaller } from './cluster/cli-installer.ts'
import { type ClusterService, createClusterService } from './cluster/cluster.ts'
import type { ServiceDeps } from './context.ts'
import { createExplanations, type ExplanationService } from './workloads/explanations.ts'
import { createEvents, type EventService } from './events.ts'
import { createExperiments, type ExperimentService } from './workloads/experiments.ts'
import { createDemo, type DemoService } from './workloads/demo.ts'
import { createDirectories } from './users/directories.ts'
import { OidcClients } from './identity/oidc.ts'
import { ProviderSecrets } from './identity/secrets.ts'
import { createIdentityProviders, type IdentityProviderService } from './users/identity-providers.ts'
import { createPublicAccess } from './cluster/public-access.ts'
import { createGateways } from './cluster/gateways.ts'
import { createImages, type ImageService } from './images/images.ts'
import { createLogs, type LogService } from './workloads/logs.ts'
import { createMetrics, type MetricService } from './workloads/metrics.ts'
import { createMonitoring, type MonitoringService } from './cluster/monitoring.ts'
import { createNodes, type NodeService } from './cluster/nodes.ts'
import { createQueues, type QueueService } from './cluster/queues.ts'
import { createAccount, type AccountService } from './users/account.ts'
import { createEnvironmentDefaults, type EnvironmentDefaultService } from '../kinds/environment/api.ts'
import { BackupService } from './cluster/backups.ts'
import { EndpointService } from '../kinds/endpoint/api.ts'
import { ModelService } from '../kinds/model/api.ts'
import { HubImports } from '../kinds/model/hub/imports.ts'
import { VolumeService } from '../kinds/volume/api.ts'
import { ResourceService } from './resources.ts'
import type { KindName } from '../../contract/kinds/index.ts'
import { createKerberos, type KerberosService } from './cluster/kerberos.ts'
import { createServingRuntimes, type ServingRuntimeService } from './cluster/serving-runtimes.ts'
import { createPolicy, type PolicyService } from './cluster/policy.ts'
import { ImageUploads } from './images/uploads.ts'
import { createRegistries, type RegistryService } from './images/registries.ts'
import { createShells, type ShellService } from './shells/shells.ts'
import { createSharing, type SharingService } from './workloads/sharing.ts'
import { createStorage, type StorageService } from './storage.ts'
import { createTeams, type TeamService } from './users/teams.ts'
import { TokenUse } from './access/token-use.ts'
import { createTokens, type TokenService } from './users/tokens.ts'
import { createUpgrade, type UpgradeService } from './cluster/upgrade.ts'
import { createUsage, type UsageService } from './cluster/usage.ts'
import { createUsers, type UserService } from './users/users.ts'
import { Watch, type WatchService } from './watch.ts'
import { DatasetService } from '../kinds/dataset/api.ts'
import { StorageLogins } from '../kinds/storage/api.ts'
import { DownloadService } from './data/downloads.ts'
import { OutputLocationService } from '../kinds/storage/outputs.ts'
import type { Controller } from '../controllers/controller.ts'
import { TemplateService } from '../kinds/template/api.ts'
import { flowController } from './flows/controller.ts'
import { PipelineDriver } from './flows/pipeline.ts'
import { FlowService } from './flows/service.ts'
import { sweepDriver } from './flows/sweep.ts'
import { ComputeService } from '../kinds/compute/api.ts'
import { NotificationService } from '../kinds/notification/api.ts'
import { ScheduleService } from '../kinds/schedule/api.ts'

export type { Consistency, ServiceDeps } from './context.ts'

/** The API's services, independent of the protocol. Every method takes the calling actor. */
export interface Services {
  readonly account: AccountService
  readonly users: UserService
  readonly teams: TeamService
  readonly tokens: TokenService
  readonly sharing: SharingService
  readonly identityProviders: IdentityProviderService
  readonly browserLogin: BrowserLoginService
  readonly cluster: ClusterService
  readonly cliInstaller: CliInstallerService
  readonly nodes: NodeService
  readonly publicAccess: ReturnType<typeof createPublicAccess>
  readonly gateways: ReturnType<typeof createGateways>
  readonly experiments: ExperimentService
  readonly flows: FlowService
  readonly flowController: Controller
  readonly templates: TemplateService
  readonly demo: DemoService
  readonly explanations: ExplanationService
  readonly events: EventService
  readonly logs: LogService
  readonly metrics: MetricService
  readonly runs: RunService
  readonly runQueries: RunQueries
  readonly runFiles: RunFiles
  readonly mlflow: MlflowServices
  readonly artifacts: ArtifactService
  readonly audit: AuditService
  readonly monitoring: MonitoringService
  readonly blobs: BlobService
  readonly images: ImageService
  readonly imageUploads: ImageUploads
  readonly registries: RegistryService
  readonly servingRuntimes: ServingRuntimeService
  readonly policy: PolicyService
  readonly kerberos: KerberosService
  readonly environmentDefaults: EnvironmentDefaultService
  readonly builds: BuildService
  readonly notebooks: NotebookService
  readonly sessions: SessionService
  readonly tensorBoards: TensorBoardService
  readonly eventFiles: EventFileService
  readonly workspace: ReturnType<typeof createWorkspace>
  readonly models: ModelService
  readonly hubImports: HubImports
  readonly computes: ComputeService
  readonly notifications: NotificationService
  readonly volumes: VolumeService
  readonly datasets: DatasetService
  readonly storageLogins: StorageLogins
  readonly backups: BackupService
  readonly outputLocation: OutputLocationService
  readonly downloads: DownloadService
  readonly endpoints: EndpointService
  resources<K extends KindName>(kind: K): ResourceService<K>
  readonly shells: ShellService
  readonly queues: QueueService
  readonly usage: UsageService
  readonly storage: StorageService
  readonly upgrade: UpgradeService
  readonly watch: WatchService
  close(): Promise<void>
}

export function createServices(deps: ServiceDeps): Services {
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
    resources: <K extends KindName>(kind: K) =>
      (specialized[kind] ?? new ResourceService(deps, kind)) as ResourceService<K>,
    shells,
    queues: createQueues(deps),
    upgrade: createUpgrade(deps),
    usage: createUsage(deps),
    storage: createStorage(deps),
    watch,
    close: async () => {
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
