// The column of a private session's login. It gets its owner's answer, as a member, on these routes, and 403 on all others.
import { callers } from './users.ts'

export const sessionRoutes = `
  blobs.create blobs.missing uploads.list uploads.advance uploads.write trees.create downloads.create
  experiments.create experiments.retry experiments.stop templates.expand experiments.continuation experiments.lineage
  experiments.list experiments.get experiments.code_diff experiments.explanation experiments.children experiments.document
  experiments.events experiments.logs experiments.metrics events.list watch kernels.list sessions.list sessions.get
  experiments.artifacts experiments.artifact experiments.artifact_batch experiments.archive experiments.lock experiments.rerun
  me.get auth.can_i gateway.get trash.list users.list users.get teams.list teams.get
  cluster.get cluster.replication releases.list releases.file nodes.list nodes.get nodes.load
  projects.list projects.get projects.keys runs.counts runs.search runs.series runs.mediaKeys runs.media
  runs.get runs.groups runs.csv runs.export runs.files runs.download
  images.list images.get registries.list mirror.get mirror.content
  queues.list reservations.list quotas.list usage.get usage.csv usage.timeline storage.list storage.disks storage.get
  policy.get retention.get config.get mounts.list
  templates.list templates.get templates.versions templates.builtin
  notebooks.list notebooks.get notebooks.versions notebooks.content
  datasets.list datasets.get datasets.versions datasets.files datasets.preview datasets.download datasets.lineage
  models.list models.get models.versions models.version models.files models.download models.dependants
  environments.list environments.get environments.versions environmentDefaults.get environmentSettings.get
  secrets.list secrets.get storages.list storages.get computes.list computes.get computeDefault.get
  volumes.list volumes.get volumes.files volumes.download
`
  .trim()
  .split(/\s+/)

/** For the routes of MLflow and Apache Submarine. */
export const isCompatRouteForSession = (route: string): boolean =>
  /^GET |\/(search|get-latest-versions|selective)$|^POST \/v1\/experiment(\/:id)?$/.test(route)

export const sessionCell = (isAllowed: boolean, row: string): string | undefined =>
  isAllowed ? row.split(/ +/)[callers.indexOf('owner')] : '403'
