import { expect, it } from 'vitest'
import { applyRecords, emptyImage } from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import { TopicsVersion } from './topics-version.ts'

it('changes with topics and settings, but not with no-op records', () => {
  const noOp: MetadataRecord = { type: 'noOp', value: {} }
  const records: MetadataRecord[] = [
    noOp,
    { type: 'topic', value: { name: 't', topicId: 'AAAAAAAAAAAAAAAAAAAABw' } },
    noOp,
    { type: 'config', value: { resourceType: 2, resourceName: 't', name: 'flush.ms', value: '1' } },
    noOp,
  ]
  const version = new TopicsVersion()
  let image = emptyImage
  const seen = records.map((record) => version.of((image = applyRecords(image, [record]))))
  expect(seen).toEqual([1, 2, 2, 3, 3])
})
