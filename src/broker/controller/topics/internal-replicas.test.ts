import { expect, test } from 'vitest'
import {
  applyRecords,
  configResourceTypes,
  metadataRecord,
  OFFSETS_TOPIC,
  SCHEMAS_TOPIC,
  SHARE_STATE_TOPIC,
  TRANSACTIONS_TOPIC,
} from '#kafka/metadata'
import type { MetadataImage, RecordValue } from '#kafka/metadata'
import { brokerRecord, clusterOf, contextOf, directoryOf, withTopic } from '../images.fixture.ts'
import { alterPartitionReassignments } from '../partitions/reassignments.ts'
import { addInternalReplicas } from './internal-replicas.ts'

type Config = Record<string, string>
type Broker = Partial<RecordValue<'registerBroker'>>
type Partition = Partial<RecordValue<'partition'>>

const TOPIC_ID = directoryOf(50)
const cordoned = (id: number): Broker => ({ cordonedLogDirs: [directoryOf(id)] })

/** The brokers get the ids 1, 2 and so on. */
function imageOf(brokers: Broker[], partitions: Partition[] = [{}], topic = OFFSETS_TOPIC) {
  const records = brokers.map((it, i) => brokerRecord(i + 1, it))
  return withTopic(applyRecords(clusterOf(0), records), topic, TOPIC_ID, partitions)
}

function decided(image: MetadataImage, config: Config = {}): MetadataImage {
  return applyRecords(image, addInternalReplicas(image, contextOf(config).broker))
}

function replicasOf({ topics }: MetadataImage): string[] {
  return [...topics].flatMap(({ partitions }) => partitions.map((it) => it.replicas.join('')))
}

function reassigned(image: MetadataImage, replicas: number[] | null, mayChangeFactor = true) {
  const request = {
    timeoutMs: 0,
    allowReplicationFactorChange: mayChangeFactor,
    topics: [{ name: OFFSETS_TOPIC, partitions: [{ partitionIndex: 0, replicas }] }],
  }
  return applyRecords(image, alterPartitionReassignments(image, request, contextOf()).records)
}

test.for<[string, Broker[], Partition, string]>([
  ['three brokers', [{}, {}, {}], {}, '123'],
  ['two brokers', [{}, {}], {}, '12'],
  ['a broker that is down', [{}, { fenced: true }, {}], {}, '13'],
  ['a broker that shuts down', [{}, { inControlledShutdown: true }, {}], {}, '13'],
  ['a cordoned broker', [{}, cordoned(2), {}], {}, '13'],
  ['a broker that hands over to one other', [cordoned(1), {}], {}, '1'],
  ['a broker that hands over to two others', [cordoned(1), {}, {}], {}, '12'],
  ['the replacement of a dead broker', [{}, { fenced: true }, {}], { replicas: [1, 2] }, '12'],
  ['no leader', [{}, {}, {}], { leader: -1 }, '1'],
  ['a move', [{}, {}, {}], { replicas: [2, 1], addingReplicas: [2], removingReplicas: [1] }, '21'],
  ['a spare rack', [{ rack: 'a' }, { rack: 'a' }, { rack: 'b' }, { rack: 'c' }], {}, '134'],
])('the replicas of an internal topic with %s', ([, brokers, partition, replicas]) => {
  expect(replicasOf(decided(imageOf(brokers, [partition])))).toEqual([replicas])
})

test('the added replicas spread evenly over the brokers', () => {
  const image = decided(imageOf([{}, {}, {}, {}], [{}, {}, {}]))
  expect(replicasOf(image)).toEqual(['123', '143', '142'])
  expect(replicasOf(decided(imageOf([{}, {}, {}], [{}, {}])))).toEqual(['123', '132'])
  expect(addInternalReplicas(image, contextOf().broker)).toEqual([])
})

test.for<[string, string, string]>([
  [OFFSETS_TOPIC, 'offsets.topic.replication.factor', '1'],
  [SCHEMAS_TOPIC, 'offsets.topic.replication.factor', '1'],
  [SHARE_STATE_TOPIC, 'offsets.topic.replication.factor', '1'],
  [SHARE_STATE_TOPIC, 'share.coordinator.state.topic.replication.factor', '1'],
  [TRANSACTIONS_TOPIC, 'transaction.state.log.replication.factor', '1'],
  [TRANSACTIONS_TOPIC, 'offsets.topic.replication.factor', '123'],
  [OFFSETS_TOPIC, 'default.replication.factor', '123'],
  ['orders', 'num.partitions', '1'],
])('%s under %s=1 has the replicas %s', ([topic, name, replicas]) => {
  const image = imageOf([{}, {}, {}], [{}], topic)
  expect(replicasOf(decided(image, { [name]: '1' }))).toEqual([replicas])
  const ofOne = { resourceType: configResourceTypes.BROKER, resourceName: '2', name, value: '1' }
  const stored = applyRecords(image, [metadataRecord('config', ofOne)])
  expect(replicasOf(decided(stored))).toEqual([replicas])
})

test.for<[string, number[] | null, boolean, string]>([
  ['cancels', null, true, '1'],
  ['asks for fewer replicas', [1], true, '1'],
  ['only moves the replica that the partition had, as a decommission does', [1], false, '123'],
])('after an operator %s, the replicas are', ([, replicas, mayChangeFactor, expected]) => {
  const adding = decided(imageOf([{}, {}, {}]))
  expect(replicasOf(decided(reassigned(adding, replicas, mayChangeFactor)))).toEqual([expected])
})
