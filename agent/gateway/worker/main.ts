// The gateway's thread. It imports little of the agent, so that it starts quickly and stays small.
import { type MessagePort, workerData } from 'node:worker_threads'
import { Traffic } from './traffic.ts'

Traffic.start(workerData as MessagePort)
