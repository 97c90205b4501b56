import { beforeAll, describe } from 'vitest'
import { buildDesktop } from '../../main/build.js'
import { foreignFrameJourneys } from '../e2e/desktop/foreign-frames.ts'
import { journeys } from '../e2e/desktop/journeys.ts'
import { windowJourneys } from '../e2e/desktop/window.ts'
import { workloadJourneys } from '../e2e/desktop/workloads.ts'
import { allOf, needs } from '../setup/needs.ts'

/** The program of an installed package. Without it, the test runs this checkout in the test Electron. */
const packaged = process.env['SUBMARINE_TEST_APP']
const options = packaged ? { electron: packaged, isPackaged: true } : {}

if (!packaged) beforeAll(() => buildDesktop())
describe('the console in Electron', needs.electron, () => journeys(options))
describe('frames in Electron', needs.electron, () => foreignFrameJourneys(options))
describe('the window in Electron', needs.electron, () => windowJourneys(options))

describe('workloads in Electron', allOf(needs.electron, needs.engine), () => workloadJourneys(options))
