import { describe, expect, it } from 'vitest'
import { applyRecords, configResourceTypes, emptyImage, metadataRecord } from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { layOut } from '../../../src/operations/backup/restore/layout.ts'
import { restoredRecords } from '../../../src/operations/backup/restore/metadata.ts'
import type { NewBroker } from '../../../src/operations/backup/restore/options.ts'
import { unfinishedWarnings } from '../../../src/operations/backup/restore/warnings.ts'
import { configRecord, imageOf, OLD_EPOCH, topicIdOf } from './restoring.fixture.ts'

const { BROKER, GROUP } = configResourceTypes
const NOW_MS = Date.UTC(2027, 0, 1)
const SAME = [{ id: 1 }, { id: 2 }, { id: 3 }]

function restored(image: MetadataImage, brokers: readonly NewBroker[] = SAME, nowMs = NOW_MS) {
  const layout = layOut(image, brokers)
  return applyRecords(
    emptyImage,
    restoredRecords(image, { layout, suspendsRetention: false, nowMs }),
  )
}

function partitionOf({ topics }: MetadataImage) {
  return topics.byName('t')?.partitions[0]
}

describe('the metadata of a restored cluster', () => {
  it('keeps users, ACLs, quotas and settings, but no node and no trace of the old archive', () => {
    const secret = Buffer.from('secret')
    const image = imageOf({ t: { configs: { 'retention.ms': '5' } } }, [
      metadataRecord('userScramCredential', {
        name: 'u',
        mechanism: 1,
        salt: secret,
        storedKey: secret,
        serverKey: secret,
        iterations: 4096,
      }),
      metadataRecord('accessControlEntry', {
        id: topicIdOf('acl'),
        resourceType: 2,
        resourceName: 't',
        patternType: 3,
        principal: 'User:u',
        host: '*',
        operation: 3,
        permissionType: 3,
      }),
      metadataRecord('clientQuota', {
        entity: [{ entityType: 'user', entityName: 'u' }],
        key: 'producer_byte_rate',
        value: 9,
        remove: false,
      }),
      configRecord(GROUP, 'g', 'share.auto.offset.reset', 'earliest'),
      configRecord(BROKER, '', 'log.retention.ms', '6'),
      configRecord(BROKER, '', 'backup.archive.begun', 'hash'),
      configRecord(BROKER, '1', 'log.retention.ms', '7'),
      configRecord(BROKER, '1', 'schema.registry.reserved.ids', 'id/0/1000'),
    ])
    const after = restored(image)
    expect([...after.scram]).toEqual([...image.scram])
    expect([...after.acls.byId.values()]).toEqual([...image.acls.byId.values()])
    expect([...after.clientQuotas]).toEqual([...image.clientQuotas])
    expect(after.topics.byName('t')?.id).toBe(topicIdOf('t'))
    const values = [...after.configs.resources()].flatMap((resource) => [
      ...resource.values.values(),
    ])
    expect(values.toSorted()).toEqual([String(NOW_MS), '5', '6', 'earliest', 'id/0/1000'])
    expect(after.cluster.brokers.size).toBe(0)
  })

  it('gives no producer id or leader epoch twice, also when one point is restored twice', () => {
    const image = imageOf({ t: {} })
    const first = restored(image)
    const second = restored(image, SAME, NOW_MS + 60_000)
    const withoutClock = restored(first, SAME, 0)
    for (const [before, after] of [
      [image, first],
      [first, second],
      [first, withoutClock],
    ] as const) {
      expect(after.producerIds.next - before.producerIds.next).toBeGreaterThanOrEqual(1_000_000)
      expect(partitionOf(after)?.leaderEpoch).toBeGreaterThan(
        (partitionOf(before)?.leaderEpoch ?? OLD_EPOCH) + 5,
      )
    }
  })

  it('ends a move at its target, and drops its throttle', () => {
    const configs = { 'leader.replication.throttled.replicas': '0:2' }
    const move = {
      topicId: topicIdOf('t'),
      partitionId: 0,
      addingReplicas: [1],
      removingReplicas: [2],
    }
    const after = restored(imageOf({ t: { configs } }, [metadataRecord('partitionChange', move)]))
    expect(partitionOf(after)).toMatchObject({
      replicas: [3, 1],
      addingReplicas: [],
      removingReplicas: [],
    })
    expect(after.configs.ofTopic('t').size).toBe(0)
  })

  it('spreads replicas over the racks of more brokers, however they are listed', () => {
    const image = imageOf(Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`t${i}`, {}])))
    const brokers = [10, 11, 20, 21, 30, 31].map((id) => ({ id, rack: String(id).charAt(0) }))
    const { topics } = layOut(image, brokers)
    expect(layOut(image, brokers.toReversed()).topics).toEqual(topics)
    const lists = topics.flatMap(({ replicas }) => replicas)
    for (const list of lists) expect(new Set(list.map((id) => Math.floor(id / 10))).size).toBe(3)
    expect(new Set(lists.flat()).size).toBe(6)
  })
})

it('warns of a topic whose own restore had not ended at the point', () => {
  const image = imageOf({ t: {}, half: { configs: { 'highwater.restoring': 'half/p/9' } } })
  expect([...unfinishedWarnings(image)]).toEqual([expect.stringContaining('hidden: half.')])
  expect([...unfinishedWarnings(imageOf({ t: {} }))]).toEqual([])
})
