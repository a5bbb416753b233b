/** Runs in the worker, before each test file. */
import { configureGlobal } from 'fast-check'
import { afterAll, aroundEach, expect } from 'vitest'

import { testSignal } from '../current-test.ts'
import { byDepth, firstSeed } from '../depth.ts'
import { endAllChildren } from '../processes.ts'
import { watchPorts } from './open-ports.ts'

configureGlobal({ seed: firstSeed, numRuns: byDepth(30, 100, 300) })

aroundEach((runTest, { signal }) => testSignal.run(signal, runTest))
// These hooks run in reverse order, after the file's own. A suite's file has a process to itself.
if (expect.getState().testPath?.endsWith('.test.ts') === true) afterAll(watchPorts())
afterAll(endAllChildren)

// Tests provoke warnings on purpose. Through the console, vitest shows them with a test that fails.
process.removeAllListeners('warning').on('warning', (warning) => console.warn(String(warning)))
