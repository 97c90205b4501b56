import type { KindName } from '../../contract/kinds/index.ts'
import { createConfig } from '../api/cluster/config.ts'
import type { ServiceDeps } from '../api/context.ts'
import { createDoctor } from '../kinds/doctor/doctor.ts'
import { createImageServices } from '../kinds/images/services.ts'
import { createShells } from '../kinds/shells/shells.ts'
import { recordFailedTasks } from '../kinds/tracking/failed-tasks.ts'
import { createTrackingServices } from '../kinds/tracking/services.ts'
import { createDemo } from '../kinds/demo/service.ts'
import { createCoreServices } from '../api/index.ts'
import { ResourceService } from '../api/resources.ts'
import { withStaleReads } from '../api/stale-reads.ts'
import { ComputeService } from '../kinds/compute/service.ts'
import { DatasetService } from '../kinds/dataset/service.ts'
import { createServingRuntimes } from '../kinds/endpoint/runtimes.ts'
import { EndpointService } from '../kinds/endpoint/service.ts'
import { BuildService } from '../kinds/environment/builds.ts'
import { createEnvironmentDefaults, EnvironmentService } from '../kinds/environment/service.ts'
import { afterController } from '../api/workloads/after.ts'
import { flowController } from '../kinds/flow/controller.ts'
import { PipelineDriver } from '../kinds/flow/pipeline.ts'
import { FlowService } from '../kinds/flow/service.ts'
import { sweepDriver } from '../kinds/flow/sweep.ts'
import { Alerts } from '../compat/wandb/alerts.ts'
import { Manifests } from '../compat/wandb/manifests.ts'
import { RunLists } from '../compat/wandb/run-lists.ts'
import { MirrorService } from '../kinds/mirror/service.ts'
import { HubImports } from '../kinds/model/hub/imports.ts'
import { ModelService } from '../kinds/model/service.ts'
import { EventFileService } from '../kinds/notebook/event-files.ts'
import { ConflictRestores } from '../kinds/notebook/restore.ts'
import { NotebookService } from '../kinds/notebook/service.ts'
import { SessionService } from '../kinds/notebook/sessions.ts'
import { TensorBoardService } from '../kinds/notebook/tensorboard.ts'
import { createWorkspace } from '../kinds/notebook/workspace.ts'
import { NotificationService } from '../kinds/notification/service.ts'
import { ProjectService } from '../kinds/project/service.ts'
import { ScheduleService } from '../kinds/schedule/service.ts'
import { OutputLocationService } from '../kinds/storage/outputs.ts'
import { StorageLogins } from '../kinds/storage/service.ts'
import { TemplateService } from '../kinds/template/service.ts'
import { VolumeService } from '../kinds/volume/service.ts'
import { createDeletion } from './deletion.ts'
import { HandoverService } from '../kinds/handover/service.ts'
import { OfferService } from '../kinds/handover/offers.ts'

export type Services = ReturnType<typeof createServices>

/** Creates the core services, and those of every feature. */
export function createServices(given: ServiceDeps) {
  const deps = { ...given, cluster: withStaleReads(given.cluster, given.unsentReports) }
  const shared = createCoreServices(deps)
  const { audit, blobs, experiments } = shared
  const core = { ...shared, ...createImageServices(deps), ...createTrackingServices(deps, audit) }
  const { images, runs, runQueries, runFiles } = core
  const shells = createShells(deps, audit)
  const stopRecording = recordFailedTasks(deps, runs)
  const specialized = {
    compute: new ComputeService(deps),
    dataset: new DatasetService(deps),
    endpoint: new EndpointService(deps),
    notebook: new NotebookService(deps),
    notification: new NotificationService(deps),
    project: new ProjectService(deps),
    schedule: new ScheduleService(deps, experiments),
    template: new TemplateService(deps),
    volume: new VolumeService(deps),
  }
  const byKind: Partial<Record<KindName, unknown>> = {
    ...specialized,
    environment: new EnvironmentService(deps),
  }
  const models = new ModelService(deps, runFiles)
  const sessions = new SessionService(deps, audit)
  const mirror = new MirrorService(deps)
  const hubImports = new HubImports(deps, core, mirror)
  const resources = <K extends KindName>(kind: K) =>
    (byKind[kind] ?? new ResourceService(deps, kind)) as ResourceService<K>
  const handovers = new HandoverService(deps)
  return {
    ...core,
    ...createDeletion(deps, core, resources, models),
    resources,
    shells,
    doctor: createDoctor(deps, audit),
    demo: createDemo(deps, { images, blobs, experiments }),
    config: createConfig(deps, {
      'volume-storage': (actor, path) => specialized.volume.checkStorage(actor, path),
    }),
    computes: specialized.compute,
    datasets: specialized.dataset,
    endpoints: specialized.endpoint,
    servingRuntimes: createServingRuntimes(deps),
    environmentDefaults: createEnvironmentDefaults(deps),
    builds: new BuildService(deps),
    flows: new FlowService(deps),
    afterController: afterController(deps),
    flowController: flowController(deps, {
      pipeline: new PipelineDriver(deps, models, specialized.endpoint),
      sweep: sweepDriver(deps),
    }),
    models,
    handovers,
    offers: new OfferService(deps, handovers),
    hubImports,
    mirror,
    mlflow: { deps, runs, runQueries, runFiles, models },
    wandb: {
      deps,
      runs,
      runQueries,
      runFiles,
      alerts: new Alerts(),
      manifests: new Manifests(deps),
      runLists: new RunLists(),
    },
    notebooks: specialized.notebook,
    sessions,
    conflictRestores: new ConflictRestores(deps, sessions, shells),
    tensorBoards: new TensorBoardService(deps),
    eventFiles: new EventFileService(deps),
    workspace: createWorkspace(deps, blobs),
    notifications: specialized.notification,
    storageLogins: new StorageLogins(deps),
    outputLocation: new OutputLocationService(deps),
    templates: specialized.template,
    volumes: specialized.volume,
    close: async (): Promise<void> => {
      hubImports.close()
      await shells.stop()
      stopRecording()
      core.imageUploads.close()
      core.imagePushes.close()
      await shared.close()
    },
  }
}
