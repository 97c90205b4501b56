// Keeps tasks off the GPUs that cannot run their CUDA code. See docs/decisions/0123-cuda-requirements.md.
import { type Constraint, type CudaCode, type RoleSpec, skipsCudaChecks } from '../../contract/index.ts'

export const isCodeConstraint = ({ attribute }: Constraint): boolean => attribute === 'gpu.code'

export const codeConstraint = ({ program, cuda, architectures }: CudaCode): Constraint => ({
  attribute: 'gpu.code',
  operator: '=',
  values: [program, cuda, ...architectures],
})

export const codeIn = ({ values: [program = '', cuda = '', ...architectures] }: Constraint): CudaCode => ({
  program,
  cuda,
  architectures,
})

/** Returns the constraints for the code of the roles that have GPUs. */
export const codeConstraints = (roles: readonly RoleSpec[]): Constraint[] =>
  roles.flatMap(({ gpu_code, resources, env }) =>
    gpu_code && resources.gpu && !skipsCudaChecks(env) ? codeConstraint(gpu_code) : [],
  )
