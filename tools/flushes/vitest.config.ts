/** One test at a time, since the switches belong to the process. */
import { defineConfig } from 'vitest/config'
import { isTooDeep } from '../../test/harness/depth.ts'
import { record } from './progress.ts'
import { timeoutMsOf } from './search.ts'

const timeoutMs = timeoutMsOf(Number(process.env['FLUSHES_LIMIT_MS']))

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
          record({ ...where, ...(error ? { state: 'left out', error } : { state: 'done' }) })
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
