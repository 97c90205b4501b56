// Simulates a GPU host with fakes of nvidia-smi and NVIDIA's container hook, which the test controls. The
// agent, the engine and the containers are real. The device files are copies of /dev/null.
import { chmod, mkdir, rename, rm, writeFile } from 'node:fs/promises'
import path from 'node:path'

/** The names and compute capabilities that nvidia-smi prints. */
export const gpuModels = {
  pascal: { name: 'NVIDIA GeForce GTX 1080 Ti', generation: 'Pascal', capability: '6.1' },
  volta: { name: 'Tesla V100-SXM2-32GB', generation: 'Volta', capability: '7.0' },
  ampere: { name: 'NVIDIA GeForce RTX 3090', generation: 'Ampere', capability: '8.6' },
  ada: { name: 'NVIDIA L4', generation: 'Ada Lovelace', capability: '8.9' },
  blackwell: { name: 'NVIDIA GeForce RTX 5090', generation: 'Blackwell', capability: '12.0' },
} as const

/** Each branch's full version, and the newest CUDA version that it supports. */
export const gpuDrivers = {
  535: { version: '535.183.01', cuda: '12.2' },
  550: { version: '550.90.07', cuda: '12.4' },
  570: { version: '570.133.07', cuda: '12.8' },
  580: { version: '580.95.05', cuda: '13.0' },
} as const

export interface DoubleGpu {
  /** The default is an L4. */
  readonly model?: keyof typeof gpuModels
  /** The host has the driver of its first GPU. The default is 550. */
  readonly driver?: keyof typeof gpuDrivers
  readonly uuid: string
  readonly minor: number
  readonly memoryMiB?: number
  readonly processes?: readonly { readonly pid: number; readonly memory: string; readonly type: 'C' | 'G' }[]
}

export interface GpuHost {
  /** The directory to put first on the PATH of the agent and the engine. */
  readonly bin: string
  show(gpus: readonly DoubleGpu[]): Promise<void>
  /** Makes the hook expose all devices to every GPU container, like a misconfigured toolkit. */
  misconfigure(wrong: boolean): Promise<void>
}

/** Lines of shell that add a driver: one prints the XML log from the file `$log`, and one prepares a container's `$rootfs`. */
export interface DriverScripts {
  readonly log: string
  readonly hook: string
}

export async function gpuHost(
  root: string,
  all: readonly DoubleGpu[],
  driver?: DriverScripts,
): Promise<GpuHost> {
  const bin = path.join(root, 'bin')
  await mkdir(bin, { recursive: true })
  const program = async (name: string, script: string) => {
    await writeFile(path.join(bin, name), `#!/bin/sh\n${script}\n`)
    await chmod(path.join(bin, name), 0o755)
  }
  await program(
    'nvidia-smi',
    `log='${root}/log.xml'
case "$*" in "-q -x") ${driver?.log ?? 'cat "$log"'} ;; "topo -m") cat '${root}/topology' ;;
"--query-gpu=uuid,compute_cap --format=csv,noheader") cat '${root}/capabilities' ;; *) exit 2 ;; esac`,
  )
  // The engine runs this hook before the container's first process. It creates the device files.
  await program(
    'nvidia-container-runtime-hook',
    `state=$(cat)
pid=$(echo "$state" | sed -n 's/.*"pid":\\([0-9]*\\).*/\\1/p')
config=$(echo "$state" | sed -n 's/.*"bundle":"\\([^"]*\\)".*/\\1/p')/config.json
ids=$(sed -n 's/.*"NVIDIA_VISIBLE_DEVICES=\\([^"]*\\)".*/\\1/p' "$config")
rootfs=$(sed -n 's/.*"root":{"path":"\\([^"]*\\)".*/\\1/p' "$config")
[ -e '${root}/wrong' ] && ids='${all.map(({ uuid }) => uuid).join()}'
${all
  .map(
    ({
      uuid,
      minor,
    }) => `case ",$ids," in *,${uuid},*) nsenter -t "$pid" -m mknod -m 666 "$rootfs/dev/nvidia${minor}" c 1 3
  nsenter -t "$pid" -m sh -c "mkdir -p $rootfs/dev/dri; mknod $rootfs/dev/dri/renderD${128 + minor} c 1 3" ;; esac`,
  )
  .join('\n')}
${driver?.hook ?? ''}
exit 0`,
  )
  const topology = `\tGPU0\tGPU1\tCPU Affinity\tNUMA Affinity\nGPU0\t X \tNV4\t0-3\t0\nGPU1\tNV4\t X \t0-3\t0\n`
  await writeFile(path.join(root, 'topology'), topology)
  const host: GpuHost = {
    bin,
    async show(gpus) {
      const capabilities = gpus.map(({ uuid, model = 'ada' }) => `${uuid}, ${gpuModels[model].capability}\n`)
      await writeFile(path.join(root, 'capabilities'), capabilities.join(''))
      await writeFile(path.join(root, 'log.new'), logOf(gpus))
      await rename(path.join(root, 'log.new'), path.join(root, 'log.xml'))
    },
    async misconfigure(wrong) {
      if (wrong) await writeFile(path.join(root, 'wrong'), '')
      else await rm(path.join(root, 'wrong'), { force: true })
    },
  }
  await host.show(all)
  return host
}

function logOf(gpus: readonly DoubleGpu[]): string {
  const process = ({ pid, memory, type }: NonNullable<DoubleGpu['processes']>[number]) =>
    `<process_info><pid>${pid}</pid><type>${type}</type><process_name>train</process_name><used_memory>${memory}</used_memory></process_info>`
  const each = gpus.map(
    ({
      uuid,
      minor,
      model = 'ada',
      memoryMiB = 23_034,
      processes = [],
    }) => `<gpu id="00000000:0${minor + 1}:00.0">
<product_name>${gpuModels[model].name}</product_name>
<product_architecture>${gpuModels[model].generation}</product_architecture>
<uuid>${uuid}</uuid><minor_number>${minor}</minor_number>
<fb_memory_usage><total>${memoryMiB} MiB</total><used>4 MiB</used></fb_memory_usage>
<gpu_power_readings><instant_power_draw>34.10 W</instant_power_draw></gpu_power_readings>
<utilization><gpu_util>0 %</gpu_util></utilization><temperature><gpu_temp>31 C</gpu_temp></temperature>
<processes>${processes.map(process).join('')}</processes></gpu>`,
  )
  const { version, cuda } = gpuDrivers[gpus[0]?.driver ?? 550]
  return `<?xml version="1.0" ?>
<nvidia_smi_log><driver_version>${version}</driver_version><cuda_version>${cuda}</cuda_version>
<attached_gpus>${gpus.length}</attached_gpus>${each.join('')}</nvidia_smi_log>`
}
