import { restartWithLowMemory } from '../cli/low-memory.ts'
import { misused, readArguments } from '../test/setup/arguments.ts'
import { ageGoals, compareAges } from './age/compare.ts'
import { cliGoals, compareCli } from './cli.ts'
import { compareNotebooks, notebookGoals } from './notebooks.ts'
import { compare } from './raft/compare.ts'
import { compareAllReduce, distributedGoals } from './distributed/compare.ts'
import { compareEmbeddings, embeddingGoals } from './embeddings.ts'
import { compareEnvironments, environmentGoals } from './environments.ts'
import { compareFiles, filesGoals, largeFiles } from './files.ts'
import { compareGpu, gpuGoals } from './gpu.ts'
import { images, imagesGoals } from './images.ts'
import { compareLargeFiles, largeFilesGoals } from './large-files/compare.ts'
import { largeMirrorFile, mirrorGoals } from './mirror.ts'
import { soakCluster } from './placements/soak.ts'
import { placements, usualPlacements } from './placements/placements.ts'
import { people, usualPeople } from './people.ts'
import { report, type Row } from './report.ts'
import { schedule, scheduleGoals, usualSchedule } from './schedule.ts'
import { consoleSpeed } from './console.ts'
import { compareStarts, startGoals } from './start/compare.ts'
import { compareServing, servingGoals } from './serving/compare.ts'
import { compareLargeModels, largeModelGoals } from './serving/large-models.ts'
import { soak } from './soak.ts'
import { compareTables, tableGoals } from './tables.ts'
import { compareTracking, trackingGoals } from './tracking.ts'
import { compareWandb, wandbGoals } from './wandb.ts'
import { compareLoop, loopGoals } from './loop/compare.ts'

const usage = `Usage: npm run bench -- NAME [options]

  raft --vs etcd [--quick] [--json FILE] [--only TEXT]
      Compare the Raft library with etcd
  files --vs rsync [--quick] [--json FILE]
      Compare uploads and downloads of 10,000 files with rsync over SSH (requires root on Debian)
  files --large [--quick] [--json FILE]
      Upload, save and download a 5 GB file and 100,000 files, and track the agents' memory (needs 50 GB of disk)
  large-files --vs rsync [--quick] [--json FILE] [--only TEXT] [--rounds N]
      Measure how a checkpoint delays jobs on three hosts, and compare its transfers with rsync --fsync over SSH
      (requires root on Debian, and 40 GB of disk). --only takes "4 GiB", "1 GiB" or "small files".
      --quick takes one sample with 1 GiB and with 20,000 files
  serving [--quick] [--json FILE]
      Compare the gateway with nginx, and a model's cold start with Ollama (requires root on Debian, and micromamba)
  large-models [--quick] [--json FILE] [--rounds N]
      Compare the wake and the first start of a 4.9 GB model with llama-server in plain Docker (same requirements, and
      15 GB of disk). --quick takes one sample with 0.3 GB
  models [--quick] [--json FILE] [--only embeddings|mirror]
      Compare embeddings through the gateway with sentence-transformers, and carry a 2 GB file through the mirror
      (same requirements)
  gpu [--from FILE] [--json FILE]
      Compare training, polling, torch.compile and chat with docker run on a real GPU (same requirements as test:gpu).
      Without a GPU, the last two run on CPUs.
      --from reports the gpu-bench.json that "run.sh bench" has written on another server
  notebooks [--quick] [--json FILE]
      Compare a session with a bare JupyterLab container, and starts with and without packages (same requirements)
  environments --vs uv [--quick] [--json FILE]
      Compare a first build with torch, and adding a package, with uv and docker run (requires root on Debian, uv and
      15 GB of disk). --quick installs numpy instead of torch
  loop [--quick] [--json FILE] [--only TEXT]
      Compare editing and running a project, short tasks and adding a package with rsync, docker run and uv (same
      requirements), and measure the masking of secrets in a log
  tables [--quick] [--json FILE] [--only TEXT]
      Compare queries on 1 GB of CSV with plain DuckDB, and measure its preview
  tracking --vs mlflow [--quick] [--json FILE]
      Compare logging and searching runs with an MLflow server, then measure 100,000 runs and 10 million points
  age [--scale 1] [--quick] [--only TEXT,TEXT] [--fresh] [--json FILE]
      Compare three agents after 200,000 jobs and 100 million points with the same cluster after 2,000 jobs (needs
      30 GB of disk). --quick means --scale 0.1. The clusters stay in BENCH_DIR or the temporary directory, and --fresh
      generates them again. --only none only generates them
  wandb [--quick] [--json FILE]
      Compare a job that logs 10,000 steps with wandb to the same job with WANDB_MODE=offline
  distributed [--quick] [--json FILE]
      Compare a PyTorch all-reduce across two hosts with the same program launched by hand (requires root and micromamba)
  images [--megabytes 300] [--rate 10] [--nodes 3]
      Measure image replication over links limited to --rate MB/s (requires root on Debian)
  start --vs swarm [--quick] [--json FILE] [--only TEXT]
      Compare three agents with Docker Swarm on the same three Docker Engines
  schedule [--nodes 1000] [--pending 10000] [--agents 20] [--quick] [--json FILE]
      Measure the scheduler alone at 95% load, then real agents with simulated Docker Engines
  people [--quick] [--json FILE]
      Measure login time and the cost of a permission check
  cli [--quick] [--json FILE]
      Compare the installed CLI's --version and ps with the start of Node.js (requires curl)
  console [--quick] [--json FILE]
      Measure the built console in Chromium: script size, first paint, a large cluster and a busy log
  soak [--minutes 60] [--rate 2000] [--json FILE]
      Write at a steady rate, and track memory, log size, errors and the longest wait
  soak cluster [--minutes 60] [--rate 5] [--agents 20] [--fill 12000] [--load 10]
      Run tasks at a steady rate on a busy machine with simulated Docker Engines, and track memory, waits and false alarms.
      First runs --fill tasks quickly, because memory grows until the history is full`

async function main(): Promise<number> {
  const { positionals, values } = readArguments(usage, {
    json: { type: 'string' },
    vs: { type: 'string' },
    from: { type: 'string' },
    only: { type: 'string' },
    quick: { type: 'boolean', default: false },
    large: { type: 'boolean', default: false },
    fresh: { type: 'boolean', default: false },
    scale: { type: 'string', default: '1' },
    pending: { type: 'string', default: String(usualSchedule.pending) },
    minutes: { type: 'string', default: '60' },
    rounds: { type: 'string', default: '3' },
    rate: { type: 'string' },
    megabytes: { type: 'string', default: '300' },
    nodes: { type: 'string' },
    agents: { type: 'string', default: String(usualPlacements.agents) },
    fill: { type: 'string', default: '12000' },
    load: { type: 'string', default: '10' },
    'sample-seconds': { type: 'string', default: '60' },
  })
  const json = values.json === undefined ? {} : { json: values.json }
  if (positionals[0] === 'raft') {
    if (values.vs !== undefined && values.vs !== 'etcd')
      misused(`--vs must be etcd, not ${values.vs}.`, usage)
    const only = values.only === undefined ? {} : { only: values.only }
    await report(await compare({ quick: values.quick, ...only }), values.json)
    return 0
  }
  if (positionals[0] === 'files') {
    if (values.vs !== undefined && values.vs !== 'rsync')
      misused(`--vs must be rsync, not ${values.vs}.`, usage)
    const rows = await (values.large ? largeFiles : compareFiles)({ quick: values.quick })
    await report(rows, values.json, 'rsync', filesGoals)
    return 0
  }
  if (positionals[0] === 'large-files') {
    if (values.vs !== undefined && values.vs !== 'rsync')
      misused(`--vs must be rsync, not ${values.vs}.`, usage)
    await report(
      await compareLargeFiles({ ...values, rounds: Number(values.rounds) || 3 }),
      values.json,
      'peer',
      largeFilesGoals,
    )
    return 0
  }
  if (positionals[0] === 'serving') {
    await report(await compareServing({ quick: values.quick }), values.json, 'peer', servingGoals)
    return 0
  }
  if (positionals[0] === 'large-models') {
    const rows = await compareLargeModels({ quick: values.quick, rounds: number(values.rounds, '--rounds') })
    await report(rows, values.json, 'docker', largeModelGoals)
    return 0
  }
  if (positionals[0] === 'models') {
    const rows: Row[] = []
    for (const [name, measure] of Object.entries({ embeddings: compareEmbeddings, mirror: largeMirrorFile }))
      if (name.includes(values.only ?? '')) rows.push(...(await measure({ quick: values.quick })))
    await report(rows, values.json, 'peer', { ...embeddingGoals, ...mirrorGoals })
    return 0
  }
  if (positionals[0] === 'gpu') {
    await report(await compareGpu(values.from), values.json, 'peer', gpuGoals)
    return 0
  }
  if (positionals[0] === 'notebooks') {
    await report(await compareNotebooks({ quick: values.quick }), values.json, 'peer', notebookGoals)
    return 0
  }
  if (positionals[0] === 'environments') {
    if (values.vs !== undefined && values.vs !== 'uv') misused(`--vs must be uv, not ${values.vs}.`, usage)
    await report(
      await compareEnvironments(values.quick ? 'numpy' : 'torch'),
      values.json,
      'uv',
      environmentGoals,
    )
    return 0
  }
  if (positionals[0] === 'loop') {
    await report(await compareLoop(values), values.json, 'docker', loopGoals)
    return 0
  }
  if (positionals[0] === 'tables') {
    await report(await compareTables(values), values.json, 'duckdb', tableGoals)
    return 0
  }
  if (positionals[0] === 'tracking') {
    if (values.vs !== undefined && values.vs !== 'mlflow')
      misused(`--vs must be mlflow, not ${values.vs}.`, usage)
    await report(await compareTracking({ quick: values.quick }), values.json, 'mlflow', trackingGoals)
    return 0
  }
  if (positionals[0] === 'age') {
    const rows = await compareAges({ ...values, scale: values.quick ? 0.1 : number(values.scale, '--scale') })
    await report(rows, values.json, 'young', ageGoals)
    return rows.some(({ ours, peer }) => Number.isNaN(ours) || Number.isNaN(peer)) ? 1 : 0
  }
  if (positionals[0] === 'wandb') {
    await report(await compareWandb({ quick: values.quick }), values.json, 'offline', wandbGoals)
    return 0
  }
  if (positionals[0] === 'distributed') {
    await report(await compareAllReduce({ quick: values.quick }), values.json, 'by hand', distributedGoals)
    return 0
  }
  if (positionals[0] === 'images') {
    const rows = await images({
      megabytes: number(values.megabytes, '--megabytes'),
      rate: number(values.rate ?? '10', '--rate'),
      nodes: number(values.nodes ?? '3', '--nodes'),
    })
    await report(rows, values.json, 'peer', imagesGoals)
    return 0
  }
  if (positionals[0] === 'people') {
    const options = values.quick ? { ...usualPeople, signIns: 20, checks: 20_000 } : usualPeople
    await report(await people(options), values.json)
    return 0
  }
  if (positionals[0] === 'cli') {
    await report(await compareCli({ quick: values.quick }), values.json, 'node', cliGoals)
    return 0
  }
  if (positionals[0] === 'console') {
    await report(await consoleSpeed({ quick: values.quick }), values.json, 'goal')
    return 0
  }
  if (positionals[0] === 'start') {
    if (values.vs !== undefined && values.vs !== 'swarm')
      misused(`--vs must be swarm, not ${values.vs}.`, usage)
    const only = values.only === undefined ? {} : { only: values.only }
    await report(await compareStarts({ quick: values.quick, ...only }), values.json, 'swarm', startGoals)
    return 0
  }
  if (positionals[0] === 'schedule') {
    // Garbage collection is much of what holds a loop: the planner is measured on the settings that agents run with.
    restartWithLowMemory()
    const size = {
      nodes: number(values.nodes ?? String(usualSchedule.nodes), '--nodes'),
      pending: number(values.pending, '--pending'),
    }
    const agents = number(values.agents, '--agents')
    const rows = await schedule({ ...usualSchedule, ...size, ...(values.quick && { events: 400 }) })
    const few = values.quick ? { experiments: 200, taskMs: 200 } : {}
    const whole = await placements({ ...usualPlacements, agents, ...few })
    await report([...rows, ...whole], values.json, 'peer', scheduleGoals)
    return 0
  }
  if (positionals[0] === 'soak' && positionals[1] === 'cluster') {
    const minutes = number(values.minutes, '--minutes')
    const rate = number(values.rate ?? '5', '--rate')
    const agents = number(values.agents, '--agents')
    const fill = number(values.fill, '--fill')
    const load = number(values.load, '--load')
    return (await soakCluster({ minutes, rate, agents, fill, load })) ? 0 : 1
  }
  if (positionals[0] === 'soak') {
    const { ok } = await soak({
      minutes: number(values.minutes, '--minutes'),
      rate: number(values.rate ?? '2000', '--rate'),
      sampleSeconds: number(values['sample-seconds'], '--sample-seconds'),
      ...json,
    })
    return ok ? 0 : 1
  }
  return misused(positionals[0] ? `Unknown benchmark "${positionals[0]}".` : 'Specify a benchmark.', usage)
}

function number(text: string, name: string): number {
  const n = Number(text)
  if (!(n > 0)) misused(`${name} must be a positive number, not ${text}.`, usage)
  return n
}

process.exitCode = await main()
