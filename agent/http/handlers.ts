import { mediaTypeOf } from '../../contract/tracking/media-types.ts'
import { Readable } from 'node:stream'
import type { FastifyRequest } from 'fastify'
import type { LogLine } from '../../contract/index.ts'
import { logText } from '../api/workloads/logs.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { ImageServices } from '../kinds/images/services.ts'
import type { ShellService } from '../kinds/shells/shells.ts'
import type { TrackingServices } from '../kinds/tracking/services.ts'
import type { createDemo } from '../kinds/demo/service.ts'
import type { CoreServices } from '../api/index.ts'
import { UserSlots } from '../api/access/user-slots.ts'
import { entryOf } from './guard.ts'
import { auditHandlers } from './audit.ts'
import { identityHandlers } from './identity-handlers.ts'
import { ifMatch, lastEventId } from './headers.ts'
import { originOf, userHandlers } from './user-handlers.ts'
import { endedCookie, loginCookie } from './login-cookie.ts'
import { attachment, type FileReply, type Handlers, inert } from '../api/handlers.ts'

interface Services extends CoreServices, ImageServices, TrackingServices {
  readonly shells: ShellService
  readonly demo: ReturnType<typeof createDemo>
}

/** Returns the handlers of the routes that belong to no kind. Each one calls a service. */
export function coreHandlers(services: Services) {
  const { account, cluster, nodes, experiments, events, logs, metrics, watch, monitoring } = services
  const { images, registries, artifacts, unsaved, blobs, backups, shells, upgrade } = services
  const { runs, runQueries, runFiles, runMedia, queues, usage, storage } = services
  // Password checks share a few slots, and no single address may take them all.
  const passwordChecks = new UserSlots(4, 'logins in progress from one address', 64)
  return {
    ...auditHandlers(services),
    ...userHandlers(services, passwordChecks),
    ...identityHandlers(services),

    'version.get': () => cluster.version(),
    'openapi.get': () => cluster.openApi(),
    'ca.get': () => pemFile(cluster.ca()),

    'login.create': async ({ body, request, reply, encrypted }) => {
      const login = await passwordChecks.run(request.ip, () => account.logIn(body, originOf(request)))
      reply.header('set-cookie', loginCookie(login.token, login.expires_at, encrypted))
      return login
    },
    'login.delete': async ({ actor, credential, reply, encrypted }) => {
      await account.logOut(actor, credential?.token ?? '')
      reply.header('set-cookie', endedCookie(encrypted))
    },
    'me.get': ({ actor }) => account.me(actor),

    'cluster.replication': ({ actor, query }) => cluster.replication(actor, query),
    'cluster.get': ({ actor, query }) => cluster.get(actor, query),
    'joinTokens.create': ({ actor }) => cluster.createJoinToken(actor),
    'cluster.join': ({ body }) => cluster.join(body),

    'cluster.rotate_key': ({ actor }) => cluster.rotateKey(actor),
    'cluster.authority': ({ actor, query }) => cluster.authority(actor, query),
    'cluster.rotate_ca': ({ actor }) => cluster.rotateCa(actor),
    'cluster.finish_ca': ({ actor }) => cluster.finishCa(actor),

    'backups.get': ({ actor, query }) => backups.get(actor, query.consistency),
    'backups.start': ({ actor, body }) => backups.start(actor, body),
    'backups.run': ({ actor, query }) => backups.run(actor, query.id),
    'backups.cancel': ({ actor, query }) => backups.cancel(actor, query.id),
    'backups.file': async ({ actor, body }) => {
      const file = await backups.file(actor, body)
      return { ...inert, name: body.sha256, open: async () => file }
    },

    'cluster.backup': async ({ actor, body }) => {
      const bytes = await cluster.backup(actor, body)
      await services.audit.note(actor, backupTaken)
      return { ...inert, name: 'cluster.backup', open: async () => Readable.from(backups.recorded(bytes)) }
    },

    'nodes.list': ({ actor, query }) => nodes.list(actor, query),
    'nodes.get': ({ actor, params, query }) => nodes.get(actor, params.node, query),
    'nodes.load': ({ actor, params, query }) => nodes.load(actor, params.node, query),
    'nodes.log': ({ actor, params, query }) => nodes.log(actor, params.node, query),
    'nodes.edit': ({ actor, params, body }) => nodes.edit(actor, params.node, body),
    'nodes.cordon': ({ actor, params, body }) => nodes.cordon(actor, params.node, body),
    'nodes.uncordon': ({ actor, params }) => nodes.uncordon(actor, params.node),
    'nodes.drain': ({ actor, params, body }) => nodes.drain(actor, params.node, body),
    'nodes.reboot_notice': ({ actor, params, body }) => nodes.rebootNotice(actor, params.node, body),
    'nodes.promote': ({ actor, params }) => nodes.promote(actor, params.node),
    'nodes.confirm_down': ({ actor, params }) => nodes.confirmDown(actor, params.node),
    'nodes.data_at_risk': ({ actor, params }) => nodes.dataAtRisk(actor, params.node),
    'nodes.remove': ({ actor, params, query }) => nodes.remove(actor, params.node, query),

    'experiments.create': async ({ actor, body, query, idempotencyKey, reply }) => {
      if (query.dry_run) reply.status(200)
      return experiments.create(actor, body, { dryRun: query.dry_run, idempotencyKey })
    },
    'demo.run': ({ actor, idempotencyKey }) => services.demo.run(actor, idempotencyKey),
    'experiments.list': ({ actor, query }) => experiments.list(actor, query),
    'experiments.get': ({ actor, params, query }) => experiments.get(actor, params.experiment, query),
    'experiments.explanation': ({ actor, params, query }) =>
      services.explanations.get(actor, params.experiment, query),
    'experiments.edit': ({ actor, params, body, request }) =>
      experiments.edit(actor, params.experiment, body, ifMatch(request)),
    'experiments.extend': ({ actor, params, body }) => experiments.extend(actor, params.experiment, body.by),
    'experiments.stop': ({ actor, params, query }) => experiments.stop(actor, params.experiment, query),
    'experiments.continuation': ({ actor, params, body }) =>
      experiments.continuation(actor, params.experiment, body),
    'experiments.rerun': ({ actor, params, body, idempotencyKey }) =>
      experiments.rerun(actor, params.experiment, body, idempotencyKey),
    'experiments.lineage': ({ actor, params, query }) =>
      experiments.lineage(actor, params.experiment, query.consistency),
    'experiments.delete': ({ actor, params, request }) =>
      experiments.delete(actor, params.experiment, ifMatch(request)),
    'experiments.events': ({ actor, params, query }) => events.ofExperiment(actor, params.experiment, query),
    'events.list': ({ actor, query }) => events.list(actor, query),

    'experiments.logs': async ({ actor, params, query, request, signal }) => ({
      events: await logs.open(
        actor,
        params.experiment,
        // Text cannot be redrawn, so it has the live rows only once, at its end.
        {
          ...query,
          live: wantsText(request) ? !query.follow : query.live,
          lastEventId: lastEventId(request),
        },
        signal,
      ),
      waitForFirst: !query.follow,
      ...(wantsText(request) ? { asText: (data) => logText(data as LogLine) } : {}),
    }),
    'experiments.metrics': ({ actor, params, query }) => metrics.read(actor, params.experiment, query),
    'experiments.log_metrics': ({ actor, params, body }) => metrics.log(actor, params.experiment, body),

    'experiments.artifacts': ({ actor, params, query }) =>
      (query.unsaved ? unsaved : artifacts).list(actor, params.experiment, query),
    'experiments.artifact': async ({ actor, params, query }) =>
      attachment(
        query.unsaved
          ? await unsaved.file(actor, params.experiment, { ...params, ...query })
          : await artifacts.file(actor, params.experiment, params.task, params.path, query.sha256),
      ),
    'experiments.artifact_batch': async ({ actor, params, body }) => {
      const files = await artifacts.batch(actor, params.experiment, body.task, body.files)
      return { ...inert, name: 'batch', open: async () => files }
    },
    'experiments.archive': async ({ actor, params, query }) => ({
      ...(await (query.unsaved ? unsaved : artifacts).archive(actor, params.experiment, query)),
      ...inert,
    }),
    'experiments.save': ({ actor, params }) => unsaved.save(actor, params.experiment),
    'experiments.delete_unsaved': ({ actor, params, query }) =>
      unsaved.delete(actor, params.experiment, { ...query, unsaved: query.attempt }),
    'experiments.code_diff': async ({ actor, params }) =>
      attachment(await artifacts.codeDiff(actor, params.experiment)),
    'experiments.lock': ({ actor, params }) => artifacts.lock(actor, params.experiment),
    'blobs.create': ({ actor, query, request }) =>
      blobs.create(actor, request.raw, { ...query, bytes: Number(request.headers['content-length'] ?? 0) }),
    'blobs.missing': async ({ actor, body }) => ({ sha256s: await blobs.missing(actor, body.sha256s) }),
    'uploads.list': ({ actor }) => services.uploads.list(actor),
    'uploads.advance': ({ actor, params, body }) => services.uploads.advance(actor, params.upload, body),
    'uploads.write': ({ actor, params, query, request }) =>
      services.uploads.write(actor, params.upload, query.offset, request.raw),
    'trees.create': ({ actor, request }) => blobs.createTree(actor, request.raw),

    'monitorTokens.create': ({ actor, query }) => monitoring.createToken(actor, query),
    'monitorTokens.revoke': ({ actor }) => monitoring.revokeTokens(actor),
    'images.import': ({ actor, query, request }) =>
      images.import(actor, request.raw, { ...query, bytes: Number(request.headers['content-length'] ?? 0) }),
    'imageUploads.get': ({ actor, params }) => services.imageUploads.get(actor, params.upload),
    'imageUploads.write': ({ actor, params, query, request }) =>
      services.imageUploads.write(actor, params.upload, query.offset, request.raw),
    'imageUploads.import': ({ actor, params, body, signal }) =>
      services.imageUploads.import(actor, params.upload, body, signal),
    'images.list': ({ actor, query }) => images.list(actor, query),
    'images.get': ({ actor, params, query }) => images.get(actor, params.image, query),
    'images.remove': ({ actor, params }) => images.remove(actor, params.image),
    'images.pull': ({ actor, body }) => images.ask(actor, 'pull', body),
    'images.build': ({ actor, body }) => services.buildImage(actor, body),
    'images.push': ({ actor, body }) => services.imagePushes.push(actor, body),
    'images.evict': ({ actor, body }) => images.ask(actor, 'remove', body),
    'images.collect': ({ actor, query }) => images.collect(actor, query),
    'registries.list': ({ actor, query }) => registries.list(actor, query),
    'registries.add': ({ actor, body }) => registries.add(actor, body),
    'registries.remove': ({ actor, params }) => registries.remove(actor, params.host),

    'mounts.list': ({ actor, query }) => services.policy.mounts(actor, query),
    'policy.get': ({ actor, query }) => services.policy.get(actor, query),

    'projects.keys': ({ actor, params }) => runQueries.keys(actor, params.project),
    'runs.counts': ({ actor }) => runQueries.counts(actor),
    'runs.search': ({ actor, body }) => runQueries.search(actor, body),
    'runs.series': ({ actor, body }) => runQueries.series(actor, body),
    'runs.mediaKeys': ({ actor, body }) => runMedia.keys(actor, body.runs),
    'runs.media': ({ actor, body }) => runMedia.entries(actor, body),
    'runs.create': ({ actor, body, idempotencyKey }) => runs.create(actor, body, idempotencyKey),
    'runs.get': ({ actor, params }) => runs.get(actor, params.run),
    'runs.edit': ({ actor, params, body }) => runs.edit(actor, params.run, body),
    'runs.purge': ({ actor, params }) => runs.purge(actor, params.run),
    'runs.log': ({ actor, params, body }) => runs.log(actor, params.run, body),
    'runs.export': async ({ actor, params, query }) =>
      csvFile('metrics.csv', await runQueries.csv(actor, params.run, query.key)),
    'runs.groups': ({ actor, body }) => runQueries.groups(actor, body),
    'runs.csv': async ({ actor, body }) => csvFile('runs.csv', await runQueries.table(actor, body)),
    'runs.files': ({ actor, params, query }) => runFiles.browse(actor, params.run, query),
    'runs.download': async ({ actor, params, query }) => {
      const file = attachment(await runFiles.download(actor, params.run, query.path))
      // <img>, <audio> and <video> need the type, and run no scripts. A browser that opens the address only saves the file.
      return { ...file, type: mediaTypeOf(file.name) ?? file.type }
    },
    'runs.upload': ({ actor, params, query, request }) =>
      runFiles.upload(actor, params.run, query.path, request.raw),

    'downloads.create': ({ actor, body }) => services.downloads.fetch(actor, body),

    'retention.get': ({ actor, query }) => storage.retention(actor, query.consistency),
    'retention.set': ({ actor, body }) => storage.setRetention(actor, body),
    'retention.preview': ({ actor, body }) => storage.previewRetention(actor, body),
    'policy.set': ({ actor, body }) => services.policy.set(actor, body),
    'kerberos.get': ({ actor, query }) => services.kerberos.get(actor, query),
    'kerberos.set': ({ actor, body }) => services.kerberos.set(actor, body),

    'shells.open': ({ actor, params, body }) => shells.open(actor, params, body),
    'shells.output': async ({ actor, params, query, signal }) => ({
      events: await shells.output(actor, params, query.from, signal),
      waitForFirst: false,
    }),
    'shells.input': ({ actor, params, body }) => shells.input(actor, params, body),
    'shells.close': ({ actor, params }) => shells.close(actor, params),
    'shells.keep_alive': ({ actor, params }) => shells.keepAlive(actor, params.experiment),

    'queues.list': ({ actor, query }) => queues.queues(actor, query),
    'queues.put': ({ actor, params, body, request }) =>
      queues.putQueue(actor, params.queue, body, ifMatch(request)),
    'queues.delete': ({ actor, params }) => queues.deleteQueue(actor, params.queue),
    'quotas.list': ({ actor, query }) => queues.quotas(actor, query),
    'quotas.put': ({ actor, params, body, request }) =>
      queues.putQuota(actor, params.subject, body, ifMatch(request)),
    'quotas.delete': ({ actor, params }) => queues.deleteQuota(actor, params.subject),
    'reservations.list': ({ actor, query }) => queues.reservations(actor, query),
    'reservations.create': ({ actor, body }) => queues.reserve(actor, body),
    'reservations.delete': ({ actor, params }) => queues.unreserve(actor, params.reservation),
    'storage.list': ({ actor, query }) => storage.list(actor, query),
    'storage.get': ({ actor, params, query, signal }) => storage.report(actor, params.user, query.of, signal),
    'storage.disks': ({ actor }) => storage.disks(actor),
    'storage.prune': ({ actor, params }) => storage.prune(actor, params.user),
    'usage.get': ({ actor, query }) => usage.report(actor, query),
    'usage.timeline': ({ actor, query }) => services.timeline(actor, query),
    'usage.csv': async ({ actor, query }) => {
      const { name, text } = await usage.csv(actor, query)
      return textFile(name, 'text/csv; charset=utf-8', text)
    },

    'releases.import': ({ actor, request }) =>
      upgrade.import(actor, request.raw, { bytes: Number(request.headers['content-length'] ?? 0) }),
    'releases.list': ({ actor, query }) => upgrade.releases(actor, query),
    'releases.file': async ({ actor, params }) => {
      const { sha256, ...file } = await upgrade.file(actor, params.release, params.file)
      return { ...file, ...inert, etag: sha256 }
    },
    'agentPackage.download': async ({ actor, params }) => {
      const { sha256, ...file } = await upgrade.agentPackage(actor, params.platform)
      return { ...file, ...inert, etag: sha256 }
    },
    'upgrade.get': ({ actor, query }) => upgrade.get(actor, query),
    'upgrade.start': ({ actor, body }) => upgrade.start(actor, body),
    'upgrade.pause': ({ actor }) => upgrade.pause(actor),
    'upgrade.resume': ({ actor }) => upgrade.resume(actor),
    'upgrade.rollback': ({ actor }) => upgrade.rollback(actor),

    'cli.commands': ({ request }) => services.cliInstaller.commands(entryOf(request, services)),
    'cli.file': async ({ request, params }) => ({
      ...(await services.cliInstaller.file(entryOf(request, services), params.asset)),
      name: params.asset,
      type: params.asset.endsWith('.html') ? 'text/html' : 'application/octet-stream',
      attachment: true,
    }),

    watch: ({ actor, query, request, signal }) => {
      const resume = Number(lastEventId(request))
      const after = Number.isSafeInteger(resume) && resume >= 0 ? resume : query.resource_version
      return { events: watch.open(actor, { kinds: query.kinds, after }, signal), waitForFirst: false }
    },
  } satisfies Partial<Handlers>
}

const backupTaken = {
  action: 'cluster.backup',
  object: { kind: 'cluster', id: null },
  text: message('audit.backup'),
}

const pemFile = (pem: string) => textFile('submarine-ca.pem', 'application/x-pem-file', pem)

function textFile(name: string, type: string, text: string): FileReply {
  const bytes = Buffer.from(text)
  const open: FileReply['open'] = async (range) =>
    Readable.from([range ? bytes.subarray(range.start, range.end + 1) : bytes])
  return { name, type, bytes: bytes.length, attachment: true, open }
}

function wantsText({ headers }: FastifyRequest): boolean {
  const accept = headers.accept ?? ''
  return accept.includes('text/plain') && !accept.includes('text/event-stream')
}

function csvFile(name: string, lines: AsyncIterable<string>) {
  const open = async () => Readable.from(lines, { objectMode: false })
  return { name, type: 'text/csv; charset=utf-8', attachment: true, open }
}
