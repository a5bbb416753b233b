/** Runs in the worker, before each test file. */
import { configureGlobal } from 'fast-check'
import { afterAll, aroundEach } from 'vitest'

import { testSignal } from '../current-test.ts'
import { byDepth, firstSeed } from '../depth.ts'
import { endAllChildren } from '../processes.ts'

configureGlobal({ seed: firstSeed, numRuns: byDepth(30, 100, 300) })

aroundEach((runTest, { signal }) => testSignal.run(signal, runTest))
afterAll(endAllChildren)
