import { expect, test } from 'vitest'
import { applyRecords, configResourceTypes, metadataRecord } from '#kafka/metadata'
import { clusterOf, directoryOf, withTopic } from '../controller/images.fixture.ts'
import { whyBehind } from './in-sync.ts'
import type { Standing } from './in-sync.ts'

const IN_SYNC = { replicas: [1, 2], isr: [1, 2] }
const BEHIND = { replicas: [1, 2], isr: [1] }

/** Broker 2, in a cluster with one topic. */
function standing(...partitions: Parameters<typeof withTopic>[3]): Standing {
  const image = withTopic(clusterOf(3), 'secret', directoryOf(50), partitions)
  const counts = { failedDirCount: 0, unopenedCount: 0 }
  return { nodeId: 2, image, isMetadataCurrent: true, brokerEpoch: 20, ...counts }
}

test('a broker must be in the in-sync set of each of its partitions', () => {
  const foreign = { replicas: [1, 3], isr: [1] }
  expect(whyBehind(standing(IN_SYNC, foreign))).toBeNull()
  expect(whyBehind(standing(IN_SYNC, BEHIND, foreign))).toBe(
    'catching up: not in the in-sync set of 1 of its 2 partitions',
  )
})

test('partitions without a leader and replicas that are being added do not count', () => {
  expect(whyBehind(standing({ ...BEHIND, leader: -1 }))).toBeNull()
  expect(whyBehind(standing({ ...BEHIND, addingReplicas: [2] }))).toBeNull()
  expect(whyBehind(standing({ ...BEHIND, addingReplicas: [1] }))).not.toBeNull()
  expect(whyBehind(standing({ ...BEHIND, removingReplicas: [2] }))).not.toBeNull()
})

test('in-sync sets count only in metadata that is current for this start', () => {
  const listed = standing(IN_SYNC)
  expect(whyBehind({ ...listed, isMetadataCurrent: false })).toMatch(/metadata log/)
  for (const brokerEpoch of [-1, 21]) {
    expect(whyBehind({ ...listed, brokerEpoch })).toMatch(/unfence/)
  }
  const fence = metadataRecord('fenceBroker', { id: 2, epoch: 20 })
  expect(whyBehind({ ...listed, image: applyRecords(listed.image, [fence]) })).toMatch(/unfence/)
})

test('a controller needs only the metadata log', () => {
  const controller = { ...standing(BEHIND), nodeId: 9, brokerEpoch: null }
  expect(whyBehind(controller)).toBeNull()
  expect(whyBehind({ ...controller, isMetadataCurrent: false })).toMatch(/metadata log/)
})

test('it says when waiting may not help, and names no topic', () => {
  const behind = standing(BEHIND, BEHIND)
  const tiered = metadataRecord('config', {
    resourceType: configResourceTypes.TOPIC,
    resourceName: 'secret',
    name: 'remote.storage.enable',
    value: 'true',
  })
  const image = applyRecords(behind.image, [tiered])
  expect(whyBehind({ ...behind, image, failedDirCount: 1, unopenedCount: 3 })).toBe(
    "not in the in-sync set of 2 of its 2 partitions, and waiting may not help (failed log directories: 1, logs that cannot be opened: 3, replicas of topics that this version cannot serve: 2). The node's log has the cause",
  )
  expect(whyBehind({ ...standing(IN_SYNC), failedDirCount: 1 })).toBeNull()
})
