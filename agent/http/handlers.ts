import { Readable } from 'node:stream'
import type { FastifyRequest } from 'fastify'
import type { LogLine, queueRoutes, shellRoutes, upgradeRoutes } from '../../contract/index.ts'
import { logText } from '../api/workloads/logs.ts'
import { message } from '../../contract/messages/cluster.ts'
import type { Services } from '../api/index.ts'
import { UserSlots } from '../api/access/user-slots.ts'
import type { FileReply } from './files.ts'
import { fileHandlers } from './file-handlers.ts'
import { endpointHandlers } from './endpoint-handlers.ts'
import { modelHandlers } from './model-handlers.ts'
import { notebookHandlers } from './notebook-handlers.ts'
import { runHandlers } from './run-handlers.ts'
import { volumeHandlers } from './volume-handlers.ts'
import { resourceHandlers } from './resource-handlers.ts'
import { backupHandlers } from './backup-handlers.ts'
import { servingRuntimeHandlers } from './serving-runtime-handlers.ts'
import { auditHandlers } from './audit.ts'
import { cliHandlers } from './cli-handlers.ts'
import type { GatewayListener } from '../gateway/listener.ts'
import { gatewayHandlers } from './gateway-handlers.ts'
import { identityHandlers } from './identity-handlers.ts'
import { ifMatch, lastEventId } from './headers.ts'
import { originOf, userHandlers } from './user-handlers.ts'
import { endedCookie, loginCookie } from './login-cookie.ts'
import type { Handlers } from './call.ts'
import { flowHandlers } from './flow-handlers.ts'
import { dataHandlers } from './data-handlers.ts'
import { notificationHandlers } from './notification-handlers.ts'

/** Returns a handler for every route. Each one calls a service. */
export function createHandlers(services: Services, gateway: GatewayListener): Handlers {
  const { account, cluster, nodes, experiments, events, logs, metrics, watch, monitoring } = services
  const { images, registries } = services
  // Password checks share a few slots, and no single address may take them all.
  const passwordChecks = new UserSlots(4, 'logins in progress from one address', 64)
  return {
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
    'cluster.set_voters': ({ actor, body }) => cluster.limitVoters(actor, body),
    'cluster.finish_ca': ({ actor }) => cluster.finishCa(actor),
    ...backupHandlers(services),
    'cluster.backup': async ({ actor, body }) => {
      const bytes = await cluster.backup(actor, body)
      await services.audit.note(actor, backupTaken)
      return {
        name: 'cluster.backup',
        type: 'application/octet-stream',
        attachment: true,
        open: async () => Readable.from(bytes),
      }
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
    'nodes.confirm_down': ({ actor, params }) => nodes.confirmDown(actor, params.node),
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
    ...fileHandlers(services),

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
    'images.evict': ({ actor, body }) => images.ask(actor, 'remove', body),
    'images.collect': ({ actor, query }) => images.collect(actor, query),
    'imagePolicy.get': ({ actor, query }) => images.policy(actor, query),
    'imagePolicy.set': ({ actor, body }) => images.setPolicy(actor, body),
    'registries.list': ({ actor, query }) => registries.list(actor, query),
    'registries.add': ({ actor, body }) => registries.add(actor, body),
    'registries.remove': ({ actor, params }) => registries.remove(actor, params.host),

    'mounts.list': ({ actor, query }) => services.policy.mounts(actor, query),
    'policy.get': ({ actor, query }) => services.policy.get(actor, query),
    ...resourceHandlers(services),
    ...modelHandlers(services),
    ...runHandlers(services),
    ...notebookHandlers(services, gateway.sessions),
    ...volumeHandlers(services),
    ...flowHandlers(services),
    'computeDefault.get': ({ actor }) => services.computes.getDefault(actor),
    'computeDefault.set': ({ actor, body }) => services.computes.setDefault(actor, body.cluster),
    'computes.check': ({ actor, params }) => services.computes.check(actor, params.compute),
    ...notificationHandlers(services),
    ...dataHandlers(services),
    ...endpointHandlers(services),
    'environmentSettings.get': ({ actor, query }) => services.builds.settings(actor, query.consistency),
    'environmentSettings.set': ({ actor, body }) => services.builds.setSettings(actor, body),
    'environments.build': ({ actor, params }) => services.builds.build(actor, params.environment),
    'kernels.list': ({ actor, query }) => services.builds.list(actor, query.consistency),
    'environmentDefaults.get': ({ actor, query }) => services.environmentDefaults.get(actor, query),
    'environmentDefaults.set_user': ({ actor, body }) =>
      services.environmentDefaults.set(actor, 'user', body.environment),
    'environmentDefaults.set_cluster': ({ actor, body }) =>
      services.environmentDefaults.set(actor, 'cluster', body.environment),

    'retention.get': ({ actor, query }) => services.storage.retention(actor, query.consistency),
    'retention.set': ({ actor, body }) => services.storage.setRetention(actor, body),
    'retention.preview': ({ actor, body }) => services.storage.previewRetention(actor, body),
    'policy.set': ({ actor, body }) => services.policy.set(actor, body),
    'kerberos.get': ({ actor, query }) => services.kerberos.get(actor, query),
    'kerberos.set': ({ actor, body }) => services.kerberos.set(actor, body),

    ...shellHandlers(services),
    ...queueHandlers(services),
    ...servingRuntimeHandlers(services),
    ...upgradeHandlers(services),
    ...auditHandlers(services),
    ...userHandlers(services, passwordChecks),
    ...identityHandlers(services),
    ...cliHandlers(services),
    ...gatewayHandlers(services, gateway),

    watch: ({ actor, query, request, signal }) => {
      const resume = Number(lastEventId(request))
      const after = Number.isSafeInteger(resume) && resume >= 0 ? resume : query.resource_version
      return { events: watch.open(actor, { kinds: query.kinds, after }, signal), waitForFirst: false }
    },
  }
}

function shellHandlers({ shells }: Services): Pick<Handlers, keyof typeof shellRoutes> {
  return {
    'shells.open': ({ actor, params, body }) => shells.open(actor, params, body),
    'shells.output': async ({ actor, params, query, signal }) => ({
      events: await shells.output(actor, params, query.from, signal),
      waitForFirst: false,
    }),
    'shells.input': ({ actor, params, body }) => shells.input(actor, params, body),
    'shells.close': ({ actor, params }) => shells.close(actor, params),
    'shells.keep_alive': ({ actor, params }) => shells.keepAlive(actor, params.experiment),
  }
}

type QueueRoute = keyof typeof queueRoutes
function queueHandlers({ queues, usage, storage }: Services): Pick<Handlers, QueueRoute> {
  return {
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
    'prices.get': ({ actor, query }) => queues.prices(actor, query),
    'prices.put': ({ actor, body }) => queues.putPrices(actor, body),
    'storage.list': ({ actor, query }) => storage.list(actor, query),
    'storage.get': ({ actor, params }) => storage.report(actor, params.user),
    'storage.disks': ({ actor }) => storage.disks(actor),
    'storage.prune': ({ actor, params }) => storage.prune(actor, params.user),
    'usage.get': ({ actor, query }) => usage.report(actor, query),
    'usage.csv': async ({ actor, query }) => {
      const { name, text } = await usage.csv(actor, query)
      return textFile(name, 'text/csv; charset=utf-8', text)
    },
  }
}

type UpgradeRoute = keyof typeof upgradeRoutes
function upgradeHandlers({ upgrade }: Services): Pick<Handlers, UpgradeRoute> {
  return {
    'releases.import': ({ actor, request }) =>
      upgrade.import(actor, request.raw, { bytes: Number(request.headers['content-length'] ?? 0) }),
    'releases.list': ({ actor, query }) => upgrade.releases(actor, query),
    'releases.file': async ({ actor, params }) => {
      const file = await upgrade.file(actor, params.release, params.file)
      const { name, bytes, sha256: etag } = file
      const open: FileReply['open'] = (range) => file.open(range)
      return { name, bytes, etag, type: 'application/octet-stream', attachment: true, open }
    },
    'upgrade.get': ({ actor, query }) => upgrade.get(actor, query),
    'upgrade.start': ({ actor, body }) => upgrade.start(actor, body),
    'upgrade.pause': ({ actor }) => upgrade.pause(actor),
    'upgrade.resume': ({ actor }) => upgrade.resume(actor),
    'upgrade.rollback': ({ actor }) => upgrade.rollback(actor),
  }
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
