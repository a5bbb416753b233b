import { defineConfig } from 'vitest/config'

export default defineConfig({
  test: {
    include: [
      'src/**/*.test.ts',
      'console/**/*.test.ts',
      'test/unit/**/*.test.ts',
      'test/process/**/*.test.ts',
      'sim/**/*.test.ts',
    ],
    globalSetup: 'test/harness/temporary-root.ts',
    isolate: false,
    // Node loads the sources itself, as it does for a user: rewritten by the runner, simulations take half as long again.
    experimental: { viteModuleRunner: false },
    testTimeout: 60_000,
    hookTimeout: 60_000,
    maxWorkers: 2,
  },
})
