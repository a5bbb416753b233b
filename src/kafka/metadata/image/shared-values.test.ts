import { expect, test } from 'vitest'
import { metadataRecord } from '../records/record.ts'
import type { MetadataRecord } from '../records/record.ts'
import { configResourceTypes } from './configs.ts'
import { emptyImage, ImageEditor } from './image.ts'
import type { MetadataImage } from './image.ts'
import { SharedValues } from './shared-values.ts'

const TOPIC_ID = '9iiqe6m8TGGSiCMo2GYFLw'
const DIRECTORY_ID = 'sVmTcWoAQmugxmYZqlQEcw'

function imageOf(records: readonly MetadataRecord[]): MetadataImage {
  const editor = new ImageEditor(emptyImage)
  for (const record of records) editor.apply(record)
  return editor.finish(emptyImage.provenance).image
}

test('partitions with the same replicas and log dirs share their lists', () => {
  const partitions = Array.from({ length: 100 }, (_, partitionId) =>
    metadataRecord('partition', {
      topicId: TOPIC_ID,
      partitionId,
      leader: 1,
      replicas: [1, 2],
      isr: [1],
      directories: [DIRECTORY_ID, DIRECTORY_ID],
      removingReplicas: [],
      addingReplicas: [],
      leaderEpoch: 0,
      partitionEpoch: 0,
    }),
  )
  const image = imageOf([metadataRecord('topic', { name: 't', topicId: TOPIC_ID }), ...partitions])
  const lists = image.topics
    .byName('t')
    ?.partitions.flatMap((one) => [one.replicas, one.isr, one.directories])
  expect(lists).toHaveLength(300)
  // Up to twice the three lists, because an earlier test may have filled what the image remembers.
  expect(new Set(lists).size).toBeLessThanOrEqual(6)
})

test('topics with the same configuration share it, and others do not', () => {
  const names = Array.from({ length: 100 }, (_, index) => `t${index}`)
  const retention = (resourceName: string, value: string): MetadataRecord =>
    metadataRecord('config', {
      resourceType: configResourceTypes.TOPIC,
      resourceName,
      name: 'retention.ms',
      value,
    })
  const { configs } = imageOf([...names.map((name) => retention(name, '1')), retention('t0', '2')])
  expect(new Set(names.map((name) => configs.ofTopic(name))).size).toBeLessThanOrEqual(3)
  expect(['t0', 't1'].map((name) => configs.ofTopic(name).get('retention.ms'))).toEqual(['2', '1'])
})

test('values that do not repeat are not kept for ever', () => {
  const values = new SharedValues<number>()
  values.share('first', 1)
  expect(values.share('first', 2)).toBe(1)
  for (let count = 0; count < 2000; count++) values.share(String(count), count)
  expect(values.share('first', 3)).toBe(3)
})
