/**
 * The job queue's rates on three nodes that flush as they do by default. Both the nodes and the
 * library are those of the checkout.
 *
 *     node bench/queue/three-nodes.ts [checkout]
 */
import { resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { pathToFileURL } from 'node:url'
import type * as Library from '#libraries/queue/package'
import { startHighwaterCluster } from '../lib/clusters.ts'
import { librarySourceIn } from '../../test/harness/checkouts.ts'

const WARM_UP_MS = 2_000
const MEASURED_MS = 4_000
const JOB = 'x'.repeat(200)

const checkout = resolve(process.argv[2] ?? '.')
const entry = pathToFileURL(librarySourceIn(checkout, 'queue')).href
const { openQueue } = (await import(entry)) as typeof Library

/** Prints how often `step` ends in a second, while each caller repeats it. */
async function measure(name: string, callers: number, step: () => Promise<unknown>): Promise<void> {
  await step()
  const state = { count: 0, isOver: false }
  const loops = Array.from({ length: callers }, async () => {
    for (; !state.isOver; state.count++) await step()
  })
  await sleep(WARM_UP_MS)
  const [before, startMs] = [state.count, performance.now()]
  await sleep(MEASURED_MS)
  const rate = ((state.count - before) * 1000) / (performance.now() - startMs)
  state.isOver = true
  await Promise.all(loops)
  console.log(`${name}, ${callers} at once: ${Math.round(rate)} jobs/s`)
}

const settings = { 'default.replication.factor': '3', 'min.insync.replicas': '2' }
const cluster = await startHighwaterCluster(settings, undefined, checkout)
try {
  const options = { brokers: cluster.bootstrap.split(',') }
  const added = await openQueue('added', options)
  for (const callers of [100, 1]) await measure('add', callers, () => added.add(JOB))
  await added.close()

  const worked = await openQueue<[number, string]>('worked', options)
  const onRun: Array<() => void> = []
  worked.work(({ value: [index] }) => onRun[index]?.(), { concurrency: 100 })
  const addAndRun = () => {
    const ran = Promise.withResolvers<void>()
    return Promise.all([worked.add([onRun.push(ran.resolve) - 1, JOB]), ran.promise])
  }
  for (const callers of [100, 1]) await measure('add and run', callers, addAndRun)
  await worked.close()
} finally {
  await cluster.discard()
}
