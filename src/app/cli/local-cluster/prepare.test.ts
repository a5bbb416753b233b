import { join } from 'node:path'
import { expect, test } from 'vitest'
import { temporaryFolder } from '../../../../test/harness/processes.ts'
import type { LocalNode } from './plan.ts'
import { prepareLocalCluster } from './prepare.ts'

test('of two first starts of a local cluster at once, one formats all nodes and one gets LOCKED', async () => {
  const dataDir = temporaryFolder('cluster')
  const nodes = [1, 2, 3].map((id) => ({ id, logDir: join(dataDir, `node-${id}`) }) as LocalNode)
  const prepare = (): Promise<void> => prepareLocalCluster(dataDir, nodes)
  expect(await Promise.allSettled([prepare(), prepare()])).toMatchObject([
    { status: 'fulfilled' },
    { reason: { code: 'LOCKED' } },
  ])
  await expect(prepare()).resolves.toBeUndefined()
})
