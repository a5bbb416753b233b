/**
 * `highwater log move`. The moves themselves are tested in src/libraries/replicated-log/move.
 *
 * @module-tag ci
 */
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { openLog } from '#libraries/embedded-log'
import { highwater } from '../harness/cli.ts'
import { temporaryFolder } from '../harness/processes.ts'
import { startTestCluster } from '../harness/test-cluster.ts'

test('log move takes a log to a cluster and back, and says what it has moved', async () => {
  await using kafka = await startTestCluster({ brokers: 1 })
  const move = (...args: string[]) => highwater(['log', 'move', ...args, '-b', kafka.bootstrap])
  const folder = temporaryFolder('log-move')
  const [before, after] = [join(folder, 'before'), join(folder, 'after')]
  const log = await openLog(before)
  await log.commitAll(['a', 'b'])
  await log.saveSnapshot({ offset: 1, data: Buffer.from('state') })
  await log.close()

  expect((await move(before)).code).toBe(2)
  expect(await move(before, '--to', 'shop')).toMatchObject({
    code: 0,
    stdout: "Moved 2 records and 1 snapshot to 'shop' in the cluster. The next offset is 2\n",
  })
  await expect(openLog(before)).rejects.toThrow("has moved to a cluster, as 'shop'")
  expect((await move(before, '--to', 'shop', '--cancel')).code).toBe(1)
  const { stdout } = await move(after, '--from', 'shop', '--format', 'json')
  expect(JSON.parse(stdout)).toMatchObject({ state: 'moved', end: 2, snapshotOffsets: [1] })
})
