import { isIPv4 } from 'node:net'
import type { Framework, Member } from './framework.ts'

const slotsOf = ({ gpus, cpu }: Member) => gpus || Math.max(1, Math.floor(cpu))

/** Returns the smallest IPv4 network that holds all addresses, such as 10.0.4.0/22. */
export function commonNetwork(addresses: readonly string[]): string {
  const numbers = addresses.map((one) => one.split('.').reduce((sum, part) => sum * 256 + Number(part), 0))
  const [first = 0] = numbers
  const bits = Math.min(30, ...numbers.map((number) => Math.clz32(number ^ first)))
  const start = first - (first % 2 ** (32 - bits))
  return `${[24, 16, 8, 0].map((shift) => (start >>> shift) & 255).join('.')}/${bits}`
}

/** Open MPI copies its variables to all ranks, so an interface name of this node would be wrong on others. */
function networkVariables(members: readonly Member[]): Record<string, string> {
  const addresses = members.map(({ address }) => address)
  if (!addresses.every((address) => isIPv4(address))) return {}
  const network = commonNetwork(addresses)
  return {
    OMPI_MCA_btl_tcp_if_include: network,
    OMPI_MCA_oob_tcp_if_include: network,
    PRTE_MCA_oob_tcp_if_include: network,
    PRTE_MCA_prte_if_include: network,
  }
}

/**
 * Rank 0 runs the command. Its mpirun starts processes in the other tasks through `submarine-rsh` instead of SSH. The
 * variables are for Open MPI 4 (OMPI_) and Open MPI 5 (PRTE_).
 */
export const mpi: Framework = {
  setUp({ members, self, rank, tools, hostfilePath }) {
    const workers = members.filter(({ role }) => role === 'worker')
    const shell = `${tools}/submarine-rsh`
    return {
      env: {
        SUBMARINE_RSH_HOSTS: members.map(({ name, address, port }) => `${name}=${address}=${port}`).join(),
        OMPI_MCA_orte_default_hostfile: hostfilePath,
        OMPI_MCA_plm_rsh_agent: shell,
        OMPI_MCA_plm_rsh_no_tree_spawn: '1',
        // Otherwise Open MPI 4 takes two tasks on one node for the same host.
        OMPI_MCA_if_base_do_not_resolve: '1',
        PRTE_MCA_prte_default_hostfile: hostfilePath,
        PRTE_MCA_plm_ssh_agent: shell,
        PRTE_MCA_plm_ssh_no_tree_spawn: '1',
        // A task has a share of CPU time, not cores. Binding would put the ranks of all gangs on the first cores.
        OMPI_MCA_hwloc_base_binding_policy: 'none',
        PRTE_MCA_hwloc_default_binding_policy: 'none',
        OMPI_ALLOW_RUN_AS_ROOT: '1',
        OMPI_ALLOW_RUN_AS_ROOT_CONFIRM: '1',
        ...networkVariables(members),
      },
      ...(rank > 0 && { command: [shell, '--listen', self.address, String(self.port)] }),
      processes: slotsOf(self),
      hostfile: workers.map((worker) => `${worker.name} slots=${slotsOf(worker)}\n`).join(''),
    }
  },
  decisive: (tasks) => tasks.slice(0, 1),
  needsKey: true,
}
