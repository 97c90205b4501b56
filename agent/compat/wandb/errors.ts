import type { ProblemError } from '../../../contract/index.ts'
import { mlflowError } from '../mlflow/errors.ts'

const loginHint =
  'This is a Submarine cluster. To log here, use the WANDB_API_KEY that a job has, or that `submarine env` prints. To use your own wandb key, set WANDB_BASE_URL=https://api.wandb.ai.'

/** Returns a problem in the form that wandb clients print. They retry the same statuses as MLflow's, and also 409. */
export function wandbError(problem: ProblemError) {
  const { status, body } = mlflowError(problem)
  const message = status === 401 ? `${problem.message} ${loginHint}` : body.message
  return { status: problem.code === 'unsupported' ? 400 : status, body: { errors: [{ message }] } }
}
