import type { Framework } from './framework.ts'

const launcher = /\b(torchrun|torch\.distributed\.(run|launch)|accelerate|deepspeed)\b/

/**
 * Sets torchrun's options through its PET_ variables, and the variables of `init_process_group` for a plain command
 * (https://pytorch.org/docs/stable/elastic/run.html). The rendezvous is static, because c10d relies on host names.
 */
export const pytorch: Framework = {
  setUp({ members, self, rank, command, hostfilePath }) {
    const [{ address, port }] = members
    const processes = Math.max(1, self.gpus)
    const isGang = members.length > 1
    const isPlain = !launcher.test(command.join(' '))
    const note = `This task has ${self.gpus} GPUs, but RANK and WORLD_SIZE count one process per task. Use torchrun to start one process per GPU.`
    return {
      env: {
        PET_NNODES: String(members.length),
        PET_NPROC_PER_NODE: String(processes),
        PET_NODE_RANK: String(rank),
        PET_MASTER_ADDR: address,
        PET_MASTER_PORT: String(port),
        // Another node may still be pulling the image.
        PET_RDZV_CONF: 'timeout=3600',
        MASTER_ADDR: address,
        MASTER_PORT: String(port),
        WORLD_SIZE: String(members.length),
        RANK: String(rank),
        NODE_RANK: String(rank),
        // Lightning starts one process per GPU itself, unless this variable is set.
        ...(processes === 1 && { LOCAL_RANK: '0' }),
        // Otherwise Accelerate and Transformers ignore WORLD_SIZE in a task without a GPU.
        ...(isGang && !self.gpus && { ACCELERATE_USE_CPU: 'true' }),
        ...(isGang && { SUBMARINE_HOSTFILE: hostfilePath }),
      },
      // This is for DeepSpeed's launcher.
      ...(isGang && {
        hostfile: members.map(({ name, gpus }) => `${name} slots=${Math.max(1, gpus)}\n`).join(''),
      }),
      processes,
      notes: isPlain && processes > 1 ? [note] : [],
    }
  },
  decisive: (tasks) => tasks,
}
