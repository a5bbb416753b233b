/** Apache Kafka 4.4.0's GroupCoordinatorRecordSerde reads these bytes as the same values, and writes them so. */
import { expect, test } from 'vitest'
import { readValue, TargetValue } from '#kafka/coordinator-records'
import {
  currentAssignmentRecord,
  groupEpochRecord,
  NO_PROFILE,
  profileRecord,
  readProfile,
  targetRecord,
  UNREVOKED,
} from './records.ts'

const TOPIC_ID = 'zUhHqU_ERA2xxZOFJsHWlA'
const TOPIC_HEX = 'cd4847a94fc4440db1c5938526c1d694'
const common = {
  ...NO_PROFILE,
  clientId: 'c',
  clientHost: '/h',
  topicNames: ['t'],
  rebalanceTimeoutMs: 7,
}
const consumer = { ...common, instanceId: 'i', rackId: 'r', regex: 'x', assignor: 'range' }
const classic = { sessionTimeoutMs: 9, protocols: [{ name: 'range', metadata: Buffer.of(1) }] }
/** Without its tagged fields. */
const CONSUMER_HEX = '0000026902720263032f680202740278000000070672616e6765'

test.each([
  [groupEpochRecord('g', 2, -81985529216486895n), '0003000167 000000000002010008fedcba9876543211'],
  [profileRecord('g', 'm', consumer), `000500016700016d ${CONSUMER_HEX}01000100`],
  [
    profileRecord('g', 'm', { ...common, classic }),
    '000500016700016d 000000000263032f680202740100000007000100100100000009020672616e676502010000',
  ],
  [
    targetRecord('g', 'm', new Map([[TOPIC_ID, [0, 1]]])),
    `000700016700016d 000002${TOPIC_HEX}0300000000000000010000`,
  ],
  [
    currentAssignmentRecord('g', 'm', {
      epoch: 3,
      previousEpoch: 2,
      state: UNREVOKED,
      assigned: new Map([[TOPIC_ID, [0]]]),
      revoking: new Map([[TOPIC_ID, [1]]]),
      since: new Map([[TOPIC_ID, new Map([[0, 2]])]]),
    }),
    `000800016700016d 000000000003000000020102${TOPIC_HEX}0200000000010005020000000202${TOPIC_HEX}0200000001010005020000000300`,
  ],
])('a record has the bytes of Apache Kafka: %#', ({ key, value }, hex) => {
  expect(`${key.toString('hex')} ${value?.toString('hex')}`).toBe(hex)
})

test.each(['01000100', '00'])('a member whose tagged fields are %s is no classic one', (tags) => {
  expect(readProfile(Buffer.from(CONSUMER_HEX + tags, 'hex'))).toEqual(consumer)
})

test('a record is readable however many partitions a classic member has claimed', () => {
  const claimed = new Map([[TOPIC_ID, Array<number>(1_000_001).fill(0)]])
  const { topicPartitions } = readValue(
    TargetValue,
    targetRecord('g', 'a', claimed).value as Buffer,
  )
  expect(topicPartitions[0]?.partitions.length).toBe(1_000_001)
})
