import { expect, test, vi } from 'vitest'
import {
  applyRecords,
  BrokerSettings,
  configResourceTypes,
  emptyImage,
  metadataRecord,
  OFFSETS_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '../../metadata/index.ts'
import type { MetadataImage } from '../../metadata/index.ts'
import { TopicPolicies } from './topic-policies.ts'

const settings = new BrokerSettings(new Map())
const transactions = { name: TRANSACTIONS_TOPIC, topicId: 'AAAAAAAAAAAAAAAAAAABAQ' }
const first = applyRecords(emptyImage, [metadataRecord('topic', transactions)])

function withFlush(
  image: MetadataImage,
  topics: readonly string[],
  value: string | null,
): MetadataImage {
  const setting = { resourceType: configResourceTypes.TOPIC, name: 'flush.before.ack', value }
  const records = topics.map((resourceName) =>
    metadataRecord('config', { ...setting, resourceName }),
  )
  return applyRecords(image, records)
}

function flushesOffsets(policies: TopicPolicies, image: MetadataImage): boolean {
  return policies.of(image, settings, OFFSETS_TOPIC, { replicas: [1, 2] }).log.flushBeforeAck
}

test('the offsets are flushed for as long as any topic asks for a flush', () => {
  const policies = new TopicPolicies()
  const steps = [
    [['a', 'b'], 'false', false],
    [['a', 'b'], 'true', true],
    [['a'], 'false', true],
    [['b'], 'false', false],
    [['a'], 'true', true],
  ] as const
  let image = first
  for (const [topics, value, isFlushed] of steps) {
    image = withFlush(image, topics, value)
    expect(flushesOffsets(policies, image)).toBe(isFlushed)
  }
})

test('a change of one topic does not read the settings of all others', () => {
  const policies = new TopicPolicies()
  const names = Array.from({ length: 100 }, (_, index) => `t${index}`)
  const topics = names.map((name, index) =>
    metadataRecord('topic', { name, topicId: `${index}A`.padStart(22, 'B') }),
  )
  const many = withFlush(applyRecords(first, topics), names, 'false')
  flushesOffsets(policies, many)
  const changed = withFlush(many, ['t7'], 'auto')
  const reads = vi.spyOn(changed.configs, 'ofTopic')
  expect(flushesOffsets(policies, changed)).toBe(false)
  expect(reads.mock.calls.length).toBeLessThan(10)
})

test('share groups make their state and the offsets follow a topic that flushes', () => {
  const created = metadataRecord('topic', { ...transactions, name: SHARE_STATE_TOPIC })
  const flushes = (image: MetadataImage): boolean[] =>
    [SHARE_STATE_TOPIC, OFFSETS_TOPIC].map(
      (topic) =>
        new TopicPolicies().of(image, settings, topic, { replicas: [1, 2] }).log.flushBeforeAck,
    )
  const shared = applyRecords(emptyImage, [created])
  expect(flushes(shared)).toEqual([false, false])
  expect(flushes(withFlush(emptyImage, ['jobs'], 'true'))).toEqual([false, false])
  expect(flushes(withFlush(shared, ['jobs'], 'true'))).toEqual([true, true])
})

test.for([
  [null, null, true],
  ['false', null, true],
  [null, 'false', true],
  ['auto', 'false', true],
  ['false', ' FALSE', false],
] as const)(
  'with %s on their state and %s on the offsets, transactions flush on every topic: %s',
  ([ofState, ofOffsets, isFlushed]) => {
    const off = withFlush(first, ['off'], 'false')
    const image = withFlush(
      withFlush(off, [TRANSACTIONS_TOPIC], ofState),
      [OFFSETS_TOPIC],
      ofOffsets,
    )
    for (const value of ['auto', 'false']) {
      const broker = new BrokerSettings(new Map([['log.flush.before.ack', value]]))
      const logOf = (topic: string) =>
        new TopicPolicies().of(image, broker, topic, { replicas: [1, 2] }).log
      expect(logOf(TRANSACTIONS_TOPIC).flushBeforeAck).toBe(isFlushed)
      for (const topic of [OFFSETS_TOPIC, 'off', 'other'])
        expect(logOf(topic)).toMatchObject({ flushBeforeAck: false, flushTransactions: isFlushed })
    }
  },
)
