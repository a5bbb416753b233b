import { defineConfig } from 'vitest/config'

/** For store.ts, which starts the server that this suite needs. */
export default defineConfig({
  test: {
    include: ['test/backup/s3.suite.ts'],
    experimental: { viteModuleRunner: false },
    testTimeout: 100_000,
  },
})
