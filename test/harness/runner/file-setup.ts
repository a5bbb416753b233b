/** Runs in the worker, before each test file. */
import { configureGlobal } from 'fast-check'
import { afterAll, aroundEach } from 'vitest'

import { testSignal } from '../current-test.ts'
import { byDepth, firstSeed } from '../depth.ts'
import { endAllChildren } from '../processes.ts'
import { closeRegistries } from '../registry.ts'
import { resolveOnce } from './resolve-once.ts'

resolveOnce()
configureGlobal({ seed: firstSeed, numRuns: byDepth(30, 100, 300) })

aroundEach((runTest, { signal }) => testSignal.run(signal, runTest))
afterAll(closeRegistries)
afterAll(endAllChildren)

// Tests provoke warnings on purpose. Through the console, vitest shows them with a test that fails.
process.removeAllListeners('warning').on('warning', (warning) => console.warn(String(warning)))
