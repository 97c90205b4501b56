import { scriptOf } from '../../contract/workload/command-text.ts'
import { formatAddress } from '../net/host-port.ts'
import type { Framework, Member } from './framework.ts'

const coresOf = ({ cpu }: Member) => Math.max(1, Math.floor(cpu))

/** The rest of a task's memory is for the JVM itself, Python workers and the standalone daemon. Spark needs 450 MiB. */
const heapOf = ({ memory }: Member) => `${Math.max(480, Math.floor((memory / 1024 ** 2) * 0.6))}m`

/** Puts spark-submit in front of a command that starts with an application or an option. */
function submitted(command: readonly string[]): readonly string[] {
  const script = scriptOf(command)
  if (!/^(--|\S+\.(py|jar|R)(\s|$))/.test(script ?? command[0] ?? '')) return command
  return script === undefined ? ['spark-submit', ...command] : ['/bin/sh', '-c', `spark-submit ${script}`]
}

/**
 * Runs Spark in local mode, or as a standalone cluster whose master is in the driver's task
 * (https://spark.apache.org/docs/latest/spark-standalone.html). `submarine-spark` starts the daemons.
 */
export const spark: Framework = {
  setUp({ members, self, rank, command, tools }) {
    const [driver, ...executors] = members
    const [executor] = executors
    const master = executor
      ? `spark://${formatAddress(driver.address, driver.port)}`
      : `local[${coresOf(self)}]`
    const properties = [
      `spark.master ${master}`,
      `spark.driver.host ${driver.address}`,
      `spark.driver.bindAddress ${driver.address}`,
      `spark.driver.memory ${heapOf(driver)}`,
      ...(executor
        ? [
            `spark.executor.memory ${heapOf(executor)}`,
            // Otherwise the first stage would have as many partitions as the first executor has cores.
            `spark.default.parallelism ${Math.max(2, executors.length * coresOf(executor))}`,
          ]
        : []),
    ]
    const script = `${tools}/submarine-spark`
    const start = executor ? ['driver', self.address, String(self.port)] : ['local']
    return {
      env: { SUBMARINE_SPARK_PROPERTIES: properties.join('\n') },
      command:
        rank === 0
          ? [script, ...start, ...submitted(command)]
          : [
              script,
              'executor',
              self.address,
              String(self.port),
              master,
              String(coresOf(self)),
              heapOf(self),
            ],
    }
  },
  decisive: (tasks) => tasks.slice(0, 1),
  needsKey: true,
}
