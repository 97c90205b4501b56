import { assert, beforeAll, describe } from 'vitest'
import { buildDesktop } from '../../main/build.js'
import { findElectron, howToGetElectron } from '../../main/electron-binary.js'
import { journeys } from '../e2e/desktop/journeys.ts'
import { workloadJourneys } from '../e2e/desktop/workloads.ts'
import { needs } from '../setup/needs.ts'

/** The program of an installed package. Without it, the test runs this checkout. */
const packaged = process.env['SUBMARINE_TEST_APP']
const electron = packaged ?? findElectron(process.env, 'node_modules')
assert(electron, howToGetElectron)

const options = { electron, isPackaged: !!packaged }

if (!packaged) beforeAll(() => buildDesktop())
describe('the console in Electron', () => journeys(options))
describe('workloads in Electron', needs.engine, () => workloadJourneys(options))
