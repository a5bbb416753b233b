/** The bytes are those that StreamsCoordinatorRecordHelpers of Apache Kafka 4.4.0 has written. */
import { expect, test } from 'vitest'
import { inspectGroupRecord } from '#kafka/coordinator-records/inspect'
import { owning } from './harness.fixture.ts'
import {
  currentTasksRecord,
  groupEpochRecord,
  NO_BASIS,
  NO_PROFILE,
  profileRecord,
  readCurrentTasks,
  targetEpochRecord,
  targetRecord,
  topologyRecord,
  UNREVOKED,
} from './records.ts'
import { rolesOf } from './roles.ts'

const basis = {
  hash: -2n,
  validatedTopologyEpoch: 3,
  assignorSettings: [{ key: 'num.standby.replicas', value: '1' }],
  storedDescriptionEpoch: 4,
  failedDescriptionEpoch: 5,
}
const profile = {
  instanceId: 'i',
  rackId: null,
  clientId: 'c',
  clientHost: '/h',
  rebalanceTimeoutMs: 9,
  topologyEpoch: 3,
  processId: 'p',
  userEndpoint: { host: 'e', port: 65_000 },
  clientTags: [{ key: 'z', value: '1' }],
}
const assigned = rolesOf(owning('2_1 10_0/2_3'))
const current = {
  epoch: 7,
  previousEpoch: 6,
  state: UNREVOKED,
  assigned,
  revoking: rolesOf(owning('2_3/10_2')),
  since: new Map([
    ['2', new Map<number, number>().set(1, 4).set(3, 5)],
    ['10', new Map<number, number>().set(0, 7)],
  ]),
}
const topicConfigs = [{ key: 'k', value: 'v' }]
const subtopology = {
  subtopologyId: '0',
  sourceTopics: ['in'],
  sourceTopicRegex: [],
  stateChangelogTopics: [{ name: 's', partitions: 0, replicationFactor: 2, topicConfigs }],
  repartitionSinkTopics: ['o'],
  repartitionSourceTopics: [{ name: 'r', partitions: 4, replicationFactor: 0, topicConfigs: [] }],
  copartitionGroups: [{ sourceTopics: [0], sourceTopicRegex: [], repartitionSourceTopics: [0] }],
}

test.each([
  [
    'streamsGroupEpoch',
    groupEpochRecord('g', 7, basis),
    '0011000167 000000000007fffffffffffffffe04000400000003011902156e756d2e7374616e6462792e7265706c69636173023100020400000004030400000005',
  ],
  [
    'streamsGroupEpoch',
    groupEpochRecord('g', 7, NO_BASIS),
    '0011000167 000000000007000000000000000000',
  ],
  [
    'streamsMember',
    profileRecord('g', 'a', profile),
    '0013000167000161 00000269000263032f6800000009000000030270010265fde80002027a02310000',
  ],
  [
    'streamsMember',
    profileRecord('g', 'a', NO_PROFILE),
    '0013000167000161 000000000101ffffffffffffffff01ff0100',
  ],
  [
    'streamsTargetEpoch',
    targetEpochRecord('g', 7, 1_000),
    '0014000167 00000000000701000800000000000003e8',
  ],
  ['streamsTargetEpoch', targetEpochRecord('g', 7, 0), '0014000167 00000000000700'],
  [
    'streamsTarget',
    targetRecord('g', 'a', assigned),
    '0015000167000161 00000303313002000000000002320200000001000202320200000003000100',
  ],
  [
    'streamsAssignment',
    currentTasksRecord('g', 'a', current),
    '0016000167000161 000000000007000000060203033130020000000001000502000000070232020000000101000502000000040202320200000003000102023202000000030100050200000005020331300200000002000100',
  ],
  [
    'streamsTopology',
    topologyRecord('g', { epoch: 3, subtopologies: [subtopology] }),
    '0017000167 0000000000030202300203696e0102027300000000000202026b0276000002026f02027200000004000001000202000001020000000000',
  ],
])('a record %s has the bytes of Apache Kafka, and can be shown', (type, { key, value }, hex) => {
  expect(`${key.toString('hex')} ${value?.toString('hex')}`).toBe(hex)
  expect(inspectGroupRecord(key, value)).toMatchObject({ type, group: 'g' })
})

test("a member's tasks are read as they were written", () => {
  expect(readCurrentTasks(currentTasksRecord('g', 'a', current).value as Buffer)).toEqual(current)
})
