import type { DistributedType } from '../../contract/workload/distributed.ts'
import type { Framework } from './framework.ts'
import { mpi } from './mpi.ts'
import { pytorch } from './pytorch.ts'
import { spark } from './spark.ts'
import { tensorflow } from './tensorflow.ts'

export const frameworks: Readonly<Record<DistributedType, Framework>> = {
  'distributed-pytorch': pytorch,
  'distributed-tf': tensorflow,
  mpi,
  spark,
}
