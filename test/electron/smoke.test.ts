import { assert, beforeAll, describe } from 'vitest'
import { buildDesktop } from '../../main/build.js'
import { findElectron, howToGetElectron } from '../../main/electron-binary.js'
import { journeys } from '../e2e/desktop/journeys.ts'
import { workloadJourneys } from '../e2e/desktop/workloads.ts'
import { needs } from '../setup/needs.ts'

const electron = findElectron(process.env, 'node_modules')
assert(electron, howToGetElectron)

beforeAll(() => buildDesktop())
describe('the console in Electron', () => journeys({ electron }))
describe('workloads in Electron', needs.engine, () => workloadJourneys({ electron }))
