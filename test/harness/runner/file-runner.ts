import { TestRunner } from 'vitest'
import type { RunnerTestSuite } from 'vitest'

import { watchPorts } from './open-ports.ts'

/**
 * Fails a file that leaves a node running. A hook cannot do that: if all tests of a file are skipped,
 * vitest runs its top level, which may start a node, and none of its hooks.
 */
export default class FileRunner extends TestRunner {
  #portsLeftOpen = watchPorts()

  onBeforeCollect(): void {
    this.#portsLeftOpen = watchPorts()
  }

  override async onBeforeRunSuite(suite: RunnerTestSuite): Promise<void> {
    await super.onBeforeRunSuite(suite)
    // A filter by name skips files that every other run cleans up.
    if (suite.mode === 'skip' && !this.config.testNamePattern) await this.#check(suite)
  }

  override async onAfterRunSuite(suite: RunnerTestSuite): Promise<void> {
    await super.onAfterRunSuite(suite)
    await this.#check(suite)
  }

  async #check(suite: RunnerTestSuite): Promise<void> {
    const ports = suite === suite.file ? await this.#portsLeftOpen() : []
    if (ports.length === 0) return
    const message = `This file has left a node or a server running, on port ${ports.join(', ')}. Start it in beforeAll, and close it in afterAll`
    const errors = [...(suite.result?.errors ?? []), { name: 'Error', message }]
    suite.mode = 'run'
    suite.result = { ...suite.result, state: 'fail', errors }
  }
}
