import path from 'node:path'
import type { Logger } from 'pino'
import type { Cluster } from '../../../../cluster-interface/cluster.ts'
import { credentialsContext, type Sealer } from '../../../../pki/sealer.ts'
import type { Incoming } from '../../../../store/blobs/incoming-blobs.ts'
import type { Blobs } from '../../../../store/store.ts'
import type { DockerEngine } from '../../../host/docker-engine.ts'
import { EngineImages } from '../image.ts'
import { PulledImages } from './pulled.ts'
import { digestNow } from './digest-now.ts'
import { ImageJobs } from './jobs.ts'
import { Pulls } from './pulls.ts'
import { LoopbackRegistry } from './registry.ts'
import { ImageReporter } from './reporter.ts'
import { sharedUpstream } from './shared-upstream.ts'
import { clusterImageSource } from './image-source.ts'
import { Upstream } from './upstream.ts'

export interface OpenImagesOptions {
  readonly engine: DockerEngine
  readonly cluster: Cluster
  readonly blobs: Blobs
  readonly incoming: Incoming
  readonly sealer: Pick<Sealer, 'open'>
  readonly dataDir: string
  readonly log: Logger
}

/** Creates and connects the components that manage the node's images. */
export async function openImages({
  engine,
  cluster,
  blobs,
  incoming,
  sealer,
  dataDir,
  log,
}: OpenImagesOptions) {
  const state = () => cluster.state()
  const pulls = new Pulls()
  const brought = await PulledImages.open(path.join(dataDir, 'node'))
  const upstream = new Upstream({
    state,
    credentials: ({ host, sealed }) => sealer.open(sealed ?? '', credentialsContext(host)),
  })
  const registry = await LoopbackRegistry.listen(
    {
      cluster: clusterImageSource(state, blobs, incoming),
      upstream: sharedUpstream(upstream, incoming, () =>
        [...state().nodes.keys()].filter((node) => node !== cluster.self.node),
      ),
    },
    log,
  )
  const resolve = digestNow({ cluster, engine, upstream })
  const images = new EngineImages({
    engine,
    cluster: { state, registry, upstream, pulls, brought, digestNow: resolve },
  })
  const reporter = new ImageReporter({ cluster, engine, brought, log })
  const jobs = new ImageJobs({ cluster, images, reporter, log })
  return {
    engine: images,
    docker: engine,
    brought,
    upstream,
    pulls,
    digestNow: resolve,
    start() {
      reporter.start()
      jobs.start()
    },
    async stop() {
      await jobs.stop()
      await reporter.stop()
    },
    async close() {
      await registry.close()
      await upstream.close()
    },
  }
}
