import { condaPythonEnvironment, pythonEnvironment } from '../../setup/python.ts'

const clients = ['mlflow-skinny==3.19.0', 'openai==3.79.0', 'python-dotenv==1.2.5', 'wandb==0.32.0']

/** Returns the `bin` directory of an environment with the clients, or undefined if the installation fails. */
export const clientsBin = (): string | undefined => pythonEnvironment(...clients)

/** Like `clientsBin`, with the newest Python. */
export const newestClientsBin = (): string | undefined => condaPythonEnvironment('3.15', clients)
