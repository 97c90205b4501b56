import { pythonEnvironment } from '../../setup/python.ts'

/** Returns the `bin` directory of an environment with the clients, or undefined if the installation fails. */
export const clientsBin = (): string | undefined =>
  pythonEnvironment('mlflow-skinny==3.19.0', 'openai==3.79.0', 'python-dotenv==1.2.5', 'wandb==0.32.0')
