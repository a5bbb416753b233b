/** The broker of one test file: a Highwater node, or what `TEST_BROKER` names. */
import { afterAll, beforeAll } from 'vitest'

import { ApacheNode } from '../harness/apache.ts'
import { foreignBootstrap, testsApache, type Settings } from '../harness/broker.ts'
import { isLong } from '../harness/depth.ts'
import { HighwaterNode } from '../harness/highwater.ts'
import { fewCoordinators } from '../harness/transactions.ts'

const QUICK_ABORTS = { 'transaction.abort.timed.out.transaction.cleanup.interval.ms': '200' }

/** Returns its address. It starts before the file's tests, and must stop cleanly after them. */
export async function useBroker(more: Settings = {}): Promise<string> {
  if (foreignBootstrap !== undefined) return foreignBootstrap
  const settings = { ...QUICK_ABORTS, ...(!isLong && fewCoordinators), ...more }
  const broker = await (testsApache
    ? ApacheNode.create(settings)
    : HighwaterNode.create({ settings }))
  beforeAll(() => broker.start())
  afterAll(() => broker.stop())
  return broker.bootstrap
}
