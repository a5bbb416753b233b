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
} from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { TopicPolicies } from './topic-policies.ts'

const settings = new BrokerSettings(new Map([['log.flush.before.ack', 'false']]))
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

function flushesOffsets(policies: TopicPolicies, image: MetadataImage, topic = OFFSETS_TOPIC) {
  return policies.of(image, settings, topic, { replicas: [1, 2] }).log.flushBeforeAck
}

test("a topic that flushes does not make the groups' progress flush, which would outlive their output", () => {
  const created = metadataRecord('topic', {
    name: SHARE_STATE_TOPIC,
    topicId: 'AAAAAAAAAAAAAAAAAAABAg',
  })
  const image = withFlush(applyRecords(first, [created]), ['payments'], 'true')
  for (const topic of [SHARE_STATE_TOPIC, OFFSETS_TOPIC])
    expect(flushesOffsets(new TopicPolicies(), image, topic)).toBe(false)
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
    const logOf = (topic: string) =>
      new TopicPolicies().of(image, settings, topic, { replicas: [1, 2] }).log
    expect(logOf(TRANSACTIONS_TOPIC).flushBeforeAck).toBe(isFlushed)
    for (const topic of [OFFSETS_TOPIC, 'off', 'other'])
      expect(logOf(topic)).toMatchObject({ flushBeforeAck: false, flushTransactions: isFlushed })
  },
)
