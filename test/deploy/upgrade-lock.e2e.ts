/** A node of the last release and one of today never use one data directory at the same time. */
import { join } from 'node:path'
import { expect, test } from 'vitest'

import { required } from '../harness/install.ts'
import { Child, freePorts, projectRoot, run, temporaryFolder } from '../harness/processes.ts'
import { installCommit, LAST_RELEASE } from './earlier-version.ts'

const START_TIMEOUT_MS = 120_000

test('the last release and this version keep each other out of a data directory', async () => {
  const [earlier = ''] = await required(installCommit(LAST_RELEASE))
  const current = join(projectRoot, 'src', 'app', 'cli', 'main.ts')
  const data = temporaryFolder('lock')
  const start = async (program: string): Promise<string[]> => {
    const [port] = await freePorts(1)
    const settings = [`listeners=PLAINTEXT://127.0.0.1:${port}`, 'http.listener=']
    return [program, 'start', '--data', data, ...settings.flatMap((it) => ['--set', it])]
  }
  for (const [first, second] of [
    [earlier, current],
    [current, earlier],
  ] as const) {
    const holder = new Child(process.execPath, await start(first))
    try {
      await holder.waitForOutput(/^Highwater is ready/m, START_TIMEOUT_MS)
      const { code, stderr } = await run(process.execPath, await start(second), {
        timeoutMs: START_TIMEOUT_MS,
      })
      expect(stderr).toContain('another process')
      expect(code).toBe(1)
    } finally {
      await holder.stop()
    }
  }
})
