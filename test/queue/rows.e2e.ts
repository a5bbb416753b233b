/**
 * The rows of jobs on a real broker, and beside programs of the last release.
 *
 * @module-tag long
 */
import { createRequire } from 'node:module'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'

import type { openQueue, Queue } from '#libraries/queue/package'
import { CANCEL_ALL_TESTS } from '../../src/libraries/queue/cancel-all-suite.fixture.ts'
import { ROW_TESTS } from '../../src/libraries/queue/rows-suite.fixture.ts'
import { installCommit, LAST_RELEASE } from '../deploy/earlier-version.ts'
import { required } from '../harness/install.ts'
import { HOUR_MS, sharedBroker, until, whenCount } from './scene.fixture.ts'

const sceneOf = sharedBroker()

for (const [title, run] of Object.entries({ ...ROW_TESTS, ...CANCEL_ALL_TESTS })) {
  test(title, { concurrent: false }, (context) => {
    const scene = sceneOf(context)
    return run({ client: scene.client, open: (options) => scene.open(options), sleep })
  })
}

test('a rolling deploy from the last release runs each job once under load, and stops no worker', async (context) => {
  const scene = sceneOf(context)
  const [main = ''] = await required(installCommit(LAST_RELEASE))
  const earlier: unknown = createRequire(main)(join(main, '../../queue/package/index.ts'))
  const openOld = () => scene.open({}, (earlier as { openQueue: typeof openQueue }).openQueue)
  const [added, ran] = [[] as string[], [] as string[]]
  const start = (queue: Queue<string>) => {
    const own: string[] = []
    queue.work(({ id }) => [own.push(id), ran.push(id)], { concurrency: 2 })
    return { queue, goesOn: () => whenCount(own, own.length + 10) }
  }
  const adder = await openOld()
  await adder.add('', { id: 'before', delayMs: HOUR_MS })
  const reader = await openOld()
  const load = new AbortController()
  const adding = (async () => {
    for (let index = 0; index < 20_000 && !load.signal.aborted; index++) {
      const options = { id: `order ${index}`, delayMs: index % 5 === 0 ? 500 : 0 }
      const [plain] = await Promise.all([
        adder.add(''),
        adder.add('', options),
        adder.add('', options),
        sleep(20),
      ])
      added.push(plain, options.id)
    }
  })()
  const queue = await scene.open()
  try {
    const workers = [start(await openOld()), start(await openOld())]
    for (const { goesOn } of workers) await goesOn()
    expect((await queue.get('before'))?.state).toBe('delayed')
    for (let count = 0; count < 2; count++) {
      workers.push(start(await scene.open()))
      for (const { goesOn } of workers) await goesOn()
      expect((await reader.get('before'))?.state).toBe('delayed')
      await workers.shift()?.queue.close()
    }
    workers.push(start(await openOld()))
    for (const { goesOn } of workers) await goesOn()
  } finally {
    load.abort()
    await adding
  }
  await adder.add('', { id: 'after', delayMs: HOUR_MS })
  for (const id of ['before', 'after']) {
    expect([
      (await queue.get(id))?.state,
      await queue.addIfAbsent('', { id }),
      await queue.cancel(id),
    ]).toEqual(['delayed', false, true])
  }
  await queue.idle({ delayed: true })
  // Each release obeys what the other has cancelled, and loads its snapshot.
  for (const [one, other] of [
    [queue, reader],
    [reader, queue],
  ] as const) {
    await one.pause()
    await sleep(1_000)
    const [plain] = await Promise.all(['a', 'b', 'c'].map((value) => other.add(value)))
    expect([await one.cancel(String(plain)), await one.cancelAll()]).toEqual([true, 2])
    await one.resume()
    await one.erase()
    for (const it of [await scene.open(), await openOld()])
      expect((await it.get('after'))?.state).toBe('cancelled')
  }
  expect([ran.toSorted(), scene.errors]).toEqual([added.toSorted(), []])
  await until('no job', async () =>
    expect(await queue.counts()).toEqual({ waiting: 0, delayed: 0, dead: 0 }),
  )
})
