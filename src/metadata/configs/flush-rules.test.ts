import { expect, test } from 'vitest'
import { flushOf, flushPurposeOf } from './flush-rules.ts'

const AUTO = { flushBeforeAck: 'auto', flushMessages: Infinity, purpose: null }
/** Brokers 1 to 3 are in one rack, 4 is in another, and the rest name none. */
const rackOf = (id: number) => (id <= 3 ? 'a' : id === 4 ? 'b' : null)

test.for([
  [{}, [5], true, 'oneReplica'],
  [{}, [1, 2, 3], true, 'oneRack'],
  [{}, [1, 2, 4], false, 'severalRacks'],
  [{}, [5, 6, 7], false, 'severalRacks'],
  [{}, [1, 5], false, 'severalRacks'],
  [{ flushBeforeAck: 'true' }, [1, 4], true, 'setting'],
  [{ flushBeforeAck: 'false' }, [5], false, 'setting'],
  [{ flushBeforeAck: 'false', flushMessages: 1 }, [1, 4], true, 'flushMessages'],
  [{ flushMessages: 2 }, [1, 4], false, 'severalRacks'],
] as const)(
  'a topic with %j on brokers %j flushes: %s, for the reason %s',
  ([own, replicas, isFlushed, reason]) => {
    expect(flushOf({ ...AUTO, ...own }, { replicas }, rackOf)).toEqual({ isFlushed, reason })
  },
)

test.for<[number[], number[], string]>([
  [[5], [6], 'oneReplica'],
  [[5], [5, 6, 7], 'oneReplica'],
  [[5, 6, 7], [5], 'oneReplica'],
  [[1, 2], [1, 4], 'oneRack'],
  [[1, 4], [1, 2], 'oneRack'],
])('a partition that moves from %j to %j flushes as either would', ([from, to, reason]) => {
  const addingReplicas = to.filter((id) => !from.includes(id))
  const removingReplicas = from.filter((id) => !to.includes(id))
  const partition = { replicas: [...from, ...addingReplicas], addingReplicas, removingReplicas }
  expect(flushOf(AUTO, partition, rackOf)).toEqual({ isFlushed: true, reason })
})

test("a job queue's topics flush unless they say false", () => {
  const own = new Map([
    ['q', undefined],
    ['q.delayed', 'auto'],
    ['dlq.q', 'false'],
    ['other', undefined],
    ['dlq.other', undefined],
  ])
  const facts = {
    exists: (topic: string) => own.has(topic),
    ownSettingOf: (topic: string) => own.get(topic),
    takesDeadLetters: () => false,
    findAskingTopic: () => undefined,
  }
  expect([...own.keys()].filter((it) => flushPurposeOf(it, facts))).toEqual(['q', 'q.delayed'])
})
