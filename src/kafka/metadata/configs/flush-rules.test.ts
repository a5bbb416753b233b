import { expect, test } from 'vitest'
import { OFFSETS_TOPIC, SHARE_STATE_TOPIC } from '../coordinator-topics.ts'
import { flushOf, flushPurposeOf } from './flush-rules.ts'

const AUTO = {
  name: 't',
  flushBeforeAck: 'auto',
  flushMessages: Infinity,
  minInsyncReplicas: 2,
  purpose: null,
}

/** One letter for each broker, from 1 on. A dash stands for no rack. */
function racksOf(letters: string) {
  return new Map(Array.from(letters, (rack, index) => [index + 1, rack === '-' ? null : rack]))
}

test.for([
  [{}, 'abc', [1], true, 'oneReplica'],
  [{}, '---', [1, 2, 3], true, 'fewRacks'],
  [{}, 'aaa', [1, 2, 3], true, 'fewRacks'],
  [{}, 'ab', [1, 2], true, 'fewRacks'],
  [{}, 'ab-', [1, 2, 3], true, 'fewRacks'],
  [{}, 'abc-', [1, 2, 3], true, 'fewRacks'],
  [{}, 'abc', [1, 2, 3], false, 'severalRacks'],
  [{}, 'abc', [1, 2], false, 'severalRacks'],
  [{}, 'abca', [1, 2, 4], true, 'oneRack'],
  [{ minInsyncReplicas: 3 }, 'abca', [1, 2, 4], false, 'severalRacks'],
  [{ minInsyncReplicas: 3 }, 'abca', [1, 4], true, 'oneRack'],
  [{ minInsyncReplicas: 1 }, 'abc', [1, 2, 3], true, 'oneRack'],
  [{ minInsyncReplicas: null }, 'abc', [1, 2, 3], false, 'severalRacks'],
  [{ minInsyncReplicas: null }, 'abc', [1, 2], true, 'oneRack'],
  [{ flushBeforeAck: 'true' }, 'abc', [1, 2, 3], true, 'setting'],
  [{ flushBeforeAck: 'false' }, '-', [1], false, 'setting'],
  [{ flushBeforeAck: 'false', flushMessages: 1 }, 'abc', [1, 2, 3], true, 'flushMessages'],
  [{ flushMessages: 2 }, 'abc', [1, 2, 3], false, 'severalRacks'],
] as const)(
  'a topic with %j, in the racks %s, on brokers %j flushes: %s, for the reason %s',
  ([own, racks, replicas, isFlushed, reason]) => {
    expect(flushOf({ ...AUTO, ...own }, { replicas }, racksOf(racks))).toEqual({
      isFlushed,
      reason,
    })
  },
)

test('an empty broker.rack names no rack', () => {
  const racks = racksOf('abc').set(3, '')
  expect(flushOf(AUTO, { replicas: [1, 2, 3] }, racks).reason).toBe('fewRacks')
})

test.for([OFFSETS_TOPIC, SHARE_STATE_TOPIC])(
  "a replicated %s goes by the cluster's racks alone",
  (name) => {
    const flushes = (racks: string, replicas: number[]) =>
      flushOf({ ...AUTO, name, minInsyncReplicas: 1 }, { replicas }, racksOf(racks)).isFlushed
    expect(flushes('abca', [1, 4])).toBe(false)
    expect(flushes('abc-', [1, 2, 3])).toBe(true)
    expect(flushes('abc', [1])).toBe(true)
  },
)

test.for<[number[], number[]]>([
  [[1], [2]],
  [[1], [1, 2, 3]],
  [
    [1, 2, 3],
    [1, 2],
  ],
])('a partition that moves from %j to %j flushes, whatever its settings', ([from, to]) => {
  const addingReplicas = to.filter((id) => !from.includes(id))
  const removingReplicas = from.filter((id) => !to.includes(id))
  const partition = { replicas: [...from, ...addingReplicas], addingReplicas, removingReplicas }
  for (const flushBeforeAck of ['auto', 'false'])
    expect(flushOf({ ...AUTO, flushBeforeAck }, partition, racksOf('abc')).isFlushed).toBe(true)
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
  }
  expect([...own.keys()].filter((it) => flushPurposeOf(it, facts))).toEqual(['q', 'q.delayed'])
})
