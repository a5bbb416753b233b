import { defineConfig } from 'vitest/config'
import { testsApache } from './test/harness/broker.ts'
import { byDepth, depth, isTooDeep } from './test/harness/depth.ts'
import { LongFilesFirst } from './test/harness/runner/long-files-first.ts'
import { Progress } from './test/harness/runner/progress.ts'
import { Verdict } from './test/harness/runner/verdict.ts'

/** The folders of `test/` whose `*.e2e.ts` need more than Node: each is a project. */
const SUITES = [
  'apache',
  'backup',
  'clients',
  'console',
  'deploy',
  'docs',
  'package',
  'registry',
  'soak',
]

/** A timeout only ends what hangs. A slow or busy machine must stay far below it. */
const timeoutMs = byDepth(10, 10, 60) * 60_000

export default defineConfig({
  test: {
    globalSetup: 'test/harness/runner/global-setup.ts',
    setupFiles: 'test/harness/runner/file-setup.ts',
    reporters: [depth === 'quick' ? new Progress() : 'default', new Verdict()],
    sequence: { sequencer: LongFilesFirst },
    tags: ['ci', 'long'].map((name) => ({ name, ...(isTooDeep(name) && { skip: true }) })),
    // Node loads the sources itself, as it does for a user: rewritten by the runner, simulations take half as long again.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
    // A worker deletes its temporary folders when it ends.
    teardownTimeout: timeoutMs,
    // With Apache Kafka in our place, some files declare no test.
    passWithNoTests: testsApache,
    expect: { poll: { timeout: 60_000 } },
    maxWorkers: byDepth(3, 4, 4),
    projects: [
      {
        extends: true,
        test: {
          name: 'core',
          include: ['{src,console-ui,test,sim}/**/*.test.ts'],
          isolate: false,
          runner: 'test/harness/runner/file-runner.ts',
        },
      },
      ...SUITES.map((name) => ({
        extends: true as const,
        test: { name, include: [`test/${name}/**/*.e2e.ts`] },
      })),
      // Its tests mostly wait, some for minutes, so all of a file run at once.
      {
        extends: true,
        test: { name: 'queue', include: ['test/queue/**/*.e2e.ts'], maxConcurrency: 30 },
      },
    ],
  },
})
