// One run of the doctor. A node that fails or hangs costs its own lines only.
import { setTimeout as delay } from 'node:timers/promises'
import type { DoctorEvent, DoctorPort, DoctorRequest } from '../../../contract/cluster/doctor.ts'
import { type Dialed, failed, judgePorts, passed, skipped } from '../../../contract/cluster/doctor-results.ts'
import type { Message } from '../../../contract/messages/catalog.ts'
import { message, render } from '../../../contract/messages/cluster.ts'
import type { Cluster } from '../../cluster-interface/cluster.ts'
import { parseAddress } from '../../net/host-port.ts'
import { within } from '../../node/host/deadline.ts'
import { environmentSettingsOf } from '../../state/images/kernels.ts'
import { deviceFaults } from '../../state/nodes/devices.ts'
import type { NodeRow } from '../../state/state.ts'
import { missingStoreOf } from '../../store/data-directory/missing-stores.ts'
import { aboutCertificate } from '../../api/cluster/warnings.ts'
import type { ServiceDeps } from '../../api/context.ts'
import { livenessOf } from '../../api/views.ts'
import { checkContainers } from './container-checks.ts'
import { checkData } from './data-checks.ts'
import { checkHost, hostOf, hostPathsOf, judgeClock, judgeCuda, type Tell } from './host-checks.ts'
import type { TestJobs } from './jobs.ts'
import type { Ask, HostFacts } from './probes.ts'
import { buildGroups, checkAllReduce, checkPytorch, type Working } from './pytorch-checks.ts'
import { suspensionOn } from '../../state/tasks/suspended.ts'

interface Inspected {
  readonly node: NodeRow
  /** Absent if the agent does not respond. */
  readonly facts?: HostFacts
  /** The node's time minus this agent's. */
  readonly offsetMs?: number
}

export class DoctorRun {
  readonly #deps: ServiceDeps
  readonly #cluster: Cluster
  readonly #ask: Ask
  readonly #jobs: TestJobs
  readonly #emit: (event: DoctorEvent) => void

  constructor(deps: ServiceDeps, ask: Ask, jobs: TestJobs, emit: (event: DoctorEvent) => void) {
    this.#deps = deps
    this.#cluster = deps.cluster
    this.#ask = ask
    this.#jobs = jobs
    this.#emit = emit
  }

  /** Emits all results. Rejects if the jobs are aborted. */
  async run({ image, pytorch, data }: DoctorRequest, signal: AbortSignal): Promise<void> {
    this.#progress(message('doctor.checking'))
    const obstacle = await this.#checkCluster()
    const nodes = [...this.#cluster.state().nodes.values()].toSorted((a, b) => a.member - b.member)
    const all = await Promise.all(nodes.map((node) => this.#inspect(node)))
    await this.#checkPorts(all, this.#checkClocks(all))
    for (const node of nodes) this.#tell(node, 'cuda', ...judgeCuda(node, this.#deps.features.servingCode))
    for (const node of nodes) {
      // A node that cannot suspend works all the same, so that is no failure.
      const found = suspensionOn(this.#cluster.state(), node)
      if (found) this.#tell(node, 'suspend', (found.code === 'suspends' ? passed : skipped)(found.text))
    }
    this.#progress(message('doctor.running_jobs'))
    const working = (await Promise.all(all.map((one) => this.#checkJobs(one, obstacle)))).flat()
    if (image ?? pytorch) await this.#checkPytorch(image, working)
    else this.#tell(null, 'pytorch', skipped(message('doctor.no_pytorch')))
    if (data && obstacle) this.#tell(null, 'data', skipped(obstacle))
    else if (data) await checkData(this.#deps, this.#tell, (text) => this.#progress(text), signal)
    this.#emit({ type: 'done' })
  }

  readonly #tell: Tell = (node, check, ...findings) => {
    for (const finding of findings)
      this.#emit({ type: 'check', result: { node: node?.name ?? null, check, ...finding } })
  }

  #progress(text: Message): void {
    this.#emit({ type: 'progress', message: render(text), text })
  }

  /** Returns the reason why no test job can run, if there is one. */
  async #checkCluster(): Promise<Message | undefined> {
    const cluster = this.#cluster
    const hasLeader = await within(10_000, cluster.barrier(), 'the leader').then(
      () => true,
      () => false,
    )
    // A node that has just joined needs a moment to report its hardware.
    const isNew = ({ inventory, unreachable_since }: NodeRow) => !inventory && !unreachable_since
    for (let waits = 0; hasLeader && waits < 100 && cluster.state().nodes.some(isNew); waits++)
      await delay(200)
    const state = cluster.state()
    const name = state.nodes.get(cluster.status().leader ?? '')?.name ?? ''
    const noLeader = failed(message('doctor.no_leader'), message('doctor.fix.leader'))
    this.#tell(null, 'cluster', hasLeader ? passed(message('doctor.leader', { name })) : noLeader)
    const versions = [
      ...new Set([...state.nodes.values()].flatMap((node) => node.inventory?.agent_version ?? [])),
    ]
    if (versions.length > 1)
      this.#tell(
        null,
        'cluster',
        failed(message('doctor.versions', { versions }), message('doctor.fix.versions')),
      )
    for (const text of aboutCertificate(cluster))
      this.#tell(null, 'certificate', failed(text, message('doctor.fix.public_certificate')))
    return hasLeader ? undefined : message('doctor.no_leader')
  }

  async #inspect(node: NodeRow): Promise<Inspected> {
    try {
      const state = this.#cluster.state()
      const facts = await this.#ask(node.id, 'facts', hostPathsOf(state))
      const asked = Date.now()
      const time = await this.#ask(node.id, 'clock')
      // The node read its clock at some point during the round trip.
      const offsetMs = time - Math.min(Math.max(time, asked), Date.now())
      checkHost(this.#tell, state, node, facts, livenessOf(this.#cluster, node.id).usage)
      return { node, facts, offsetMs }
    } catch (error) {
      const text =
        missingStoreOf(this.#cluster.peers, node) ??
        message('doctor.no_agent', { cause: (error as Error).message })
      this.#tell(node, 'agent', failed(text, message('doctor.fix.agent', { address: node.address })))
      return { node }
    }
  }

  /** Returns the median offset in ms. It counts as the cluster's time, because this agent's clock may be the wrong one. */
  #checkClocks(all: readonly Inspected[]): number {
    const offsets = all.flatMap(({ offsetMs }) => offsetMs ?? []).toSorted((a, b) => a - b)
    const median = offsets[offsets.length >> 1] ?? 0
    for (const { node, offsetMs } of all)
      if (offsetMs !== undefined)
        this.#tell(
          node,
          'clock',
          offsets.length > 1 ? judgeClock(offsetMs - median) : skipped(message('doctor.no_other_node')),
        )
    return median
  }

  async #checkPorts(all: readonly Inspected[], offsetMs: number): Promise<void> {
    const targets = all.map((one) => ({ node: one.node, host: hostOf(one.node), ports: this.#portsOf(one) }))
    const forUsers = ({ purpose }: DoctorPort) => purpose !== 'ranks' && purpose !== 'frameworks'
    this.#emit({
      type: 'ports',
      now: new Date(Date.now() + offsetMs).toISOString(),
      nodes: targets.map(({ node, host, ports }) => ({
        node: node.name,
        host,
        ports: ports.filter(forUsers),
      })),
    })
    const sources = all.filter(({ facts }) => facts).map(({ node }) => node)
    const check = async ({ node, host, ports }: (typeof targets)[number]) => {
      const dialFrom = async ({ id, name }: NodeRow): Promise<Dialed[]> => {
        const errors = await this.#ask(
          id,
          'dial',
          ports.map(({ port }) => ({ host, port })),
        ).catch(() => undefined)
        return errors ? ports.map((port, at) => ({ ...port, from: name, error: errors[at] ?? null })) : []
      }
      const dialed = (await Promise.all(sources.filter((one) => one !== node).map(dialFrom))).flat()
      this.#tell(
        node,
        'ports',
        ...(dialed.length ? judgePorts(dialed) : [skipped(message('doctor.no_other_node'))]),
      )
    }
    await Promise.all(targets.map(check))
  }

  #portsOf({ node, facts }: Inspected): DoctorPort[] {
    // Sessions with subdomains are served on the gateway's port.
    const { session_url } = environmentSettingsOf(this.#cluster.state())
    return [
      { purpose: 'api', port: parseAddress(node.address)?.port ?? 0 },
      ...(node.gateway_port ? [{ purpose: 'gateway', port: node.gateway_port } as const] : []),
      ...(node.tie_breaker ? [] : (facts?.ports ?? [])).filter(
        ({ purpose }) => purpose !== 'sessions' || !session_url,
      ),
    ]
  }

  async #checkJobs({ node, facts }: Inspected, obstacle: Message | undefined): Promise<Working[]> {
    if (node.tie_breaker) return []
    const faults = deviceFaults(this.#cluster.state(), node)
    for (const text of faults) this.#tell(node, 'gpu', failed(text, fixOf(text)))
    if (node.inventory && !node.inventory.gpus.length && !faults.length)
      this.#tell(node, 'gpu', skipped(message('doctor.no_gpus')))
    const isAble =
      facts?.docker && 'version' in facts.docker && facts.disks.every((disk) => disk.free >= disk.floor)
    const reason = obstacle ?? (isAble ? undefined : message('doctor.needs_docker'))
    if (reason) this.#tell(node, 'container', skipped(reason))
    const gpus = reason ? undefined : await checkContainers(this.#tell, this.#cluster, this.#jobs, node)
    return gpus ? [{ node, gpus }] : []
  }

  /** The ranks of an all-reduce need the same NCCL, so each group of nodes that shares a build has its own. */
  async #checkPytorch(image: string | undefined, working: readonly Working[]): Promise<void> {
    if (image) this.#progress(message('doctor.running_image', { image }))
    const check = async (group: readonly Working[]) => {
      const software = image ? { image } : await this.#install(group.map(({ node }) => node))
      if (!software) return []
      const able = await Promise.all(group.map((one) => checkPytorch(this.#tell, this.#jobs, software, one)))
      this.#progress(message('doctor.running_all_reduce'))
      return [
        await checkAllReduce(
          this.#jobs,
          software,
          able.filter((one) => !!one),
        ),
      ]
    }
    const findings = await Promise.all((image ? [working] : buildGroups(working)).map(check))
    const distinct = new Map(findings.flat().map((one) => [one.message, one]))
    this.#tell(
      null,
      'all-reduce',
      ...(distinct.size ? distinct.values() : [skipped(message('doctor.too_few_nodes'))]),
    )
  }

  async #install(nodes: readonly NodeRow[]) {
    const show = (line: string) =>
      this.#progress(message('doctor.installing', { nodes: nodes.map(({ name }) => name), line }))
    show('')
    return this.#jobs.install(nodes, show).catch(({ message: cause }: Error) => {
      const finding = failed(message('doctor.job_failed', { cause }), message('doctor.fix.installed_pytorch'))
      for (const node of nodes) this.#tell(node, 'pytorch', finding)
    })
  }
}

/** Repeats the command that a GPU's fault names, if any. */
function fixOf(fault: Message): Message {
  const command = /`(sudo [^`]+)`/.exec(render(fault))?.[1]
  return command ? message('doctor.fix.command', { command }) : message('doctor.fix.gpu')
}
