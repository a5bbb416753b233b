/** One test at a time, since the switches belong to the process. */
import { defineConfig } from 'vitest/config'
import { isTooDeep } from '../../test/harness/depth.ts'
import { record } from './progress.ts'
import { timeoutMsOf } from './search.ts'

const limitMs = Number(process.env['FLUSHES_LIMIT_MS'])
const timeoutMs = timeoutMsOf(limitMs)

export default defineConfig({
  test: {
    include: ['{src,test,sim}/**/*.test.ts'],
    globalSetup: 'test/harness/runner/global-setup.ts',
    setupFiles: ['tools/flushes/file-setup.ts', 'test/harness/runner/file-setup.ts'],
    reporters: [
      {
        onTestModuleEnd(module) {
          const where = { file: module.relativeModuleId, test: '' }
          const error = module.errors()[0]?.message
          const reached = JSON.parse(process.env['FLUSHES'] ?? '') as string[]
          if (error === undefined) record({ ...where, state: 'done' })
          else if (limitMs === Infinity) record({ ...where, state: 'left out', error })
          else record({ ...where, state: 'put off', durationMs: timeoutMs, reached })
        },
      },
    ],
    tags: ['ci', 'long'].map((name) => ({ name, ...(isTooDeep(name) && { skip: true }) })),
    experimental: { viteModuleRunner: false, nodeLoader: false },
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
    expect: { poll: { timeout: timeoutMs } },
    retry: 10_000,
    isolate: false,
    maxWorkers: 1,
    maxConcurrency: 1,
  },
})
