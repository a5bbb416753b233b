/** History, named readers, and a queue as such a reader, on a real broker. */
import { describe, expect, test } from 'vitest'
import type { TestContext } from 'vitest'

import { nodeClock } from '#foundation/io'
import { groupOffsets } from '#client/admin'
import { TEST_CLOCK } from '#client/options'
import { openStateMachine } from '#libraries/replicated-log/package'
import type { LogEvent } from '#libraries/replicated-log/package'
import { testsApache } from '../harness/broker.ts'
import { fill, HISTORY_STORIES } from '../replicated-log/history-suite.fixture.ts'
import type { HistorySetup } from '../replicated-log/history-suite.fixture.ts'
import { LIST } from '../replicated-log/log-world.fixture.ts'
import type { List } from '../replicated-log/log-world.fixture.ts'
import { sharedBroker, until, whenCount } from './scene.fixture.ts'
import type { Scene } from './scene.fixture.ts'

const sceneOf = sharedBroker()

function placeIn({ name, broker }: Scene, { onTestFinished }: TestContext): HistorySetup {
  const events: LogEvent[] = []
  let aheadMs = 0
  const nowMs = (): number => Date.now() + aheadMs
  const common = {
    ...LIST,
    brokers: broker.bootstrap,
    onEvent: (event: LogEvent) => events.push(event),
    [TEST_CLOCK]: { ...nodeClock, wallMs: nowMs },
  }
  return {
    events,
    nowMs,
    pass: async (ms) => void (aheadMs += ms),
    async open(options) {
      const machine = await openStateMachine(`log-of-${name}`, { ...common, ...options })
      onTestFinished(() => machine.close())
      return machine
    },
  }
}

describe.concurrent('a replicated state machine', { tags: 'long' }, () => {
  for (const [title, story] of Object.entries(HISTORY_STORIES)) {
    test(title, (context) => story(placeIn(sceneOf(context), context)))
  }

  test('keeps its changes for a queue without a worker, until they have run', async (context) => {
    const scene = sceneOf(context)
    const place = placeIn(scene, context)
    const old = await place.open()
    const queue = await scene.open({ topic: `log-of-${scene.name}` })
    await fill(old, 'ab')
    await old.close()
    const list = await place.open({ version: 2, previous: LIST, migrate: (state: List) => state })
    await fill(list, 'cd')
    const jobs: string[] = []
    queue.work(({ value }) => void jobs.push(value))
    await whenCount(jobs, 4)
    await scene.whenUnfinished(0)
    const offsets = await groupOffsets(scene.client, { group: scene.name, kind: 'share' })
    const offset = offsets.find(({ topic }) => topic === `log-of-${scene.name}`)?.offset
    // Apache Kafka stores a group's start offset as it was before the last acknowledgement.
    expect(offset).toBe(testsApache ? 4 : 5)
    await until('its position', async () =>
      expect(await list.readers()).toMatchObject([{ offset }]),
    )
    expect([jobs.join(''), scene.errors]).toEqual(['abcd', []])
  })
})
