import { describe, expect, it } from 'vitest'
import { Prng } from '#foundation/base'
import {
  applyRecords,
  emptyImage,
  METADATA_VERSION,
  METADATA_VERSION_LATEST,
  metadataRecord,
  snapshotRecords,
} from '#kafka/metadata'
import { RecordSource } from '../../kafka/metadata/image/record-source.fixture.ts'
import { decodeMetadataFile, encodeMetadataFile } from './metadata-file.ts'

const source = new RecordSource(new Prng(1))
const image = applyRecords(emptyImage, [
  ...Array.from({ length: 300 }, () => source.next()),
  metadataRecord('featureLevel', { name: METADATA_VERSION, featureLevel: METADATA_VERSION_LATEST }),
])

describe('the metadata in an archive', () => {
  it('comes back whole', () => {
    const decoded = decodeMetadataFile(encodeMetadataFile(image))
    expect([...snapshotRecords(decoded)]).toEqual([...snapshotRecords(image)])
  })

  it('keeps its bytes when only no-op records arrive', () => {
    const provenance = { offsetLast: 900, epoch: 7, timestampMs: 1234 }
    const later = applyRecords(image, [metadataRecord('noOp', {})], provenance)
    expect(encodeMetadataFile(later).equals(encodeMetadataFile(image))).toBe(true)
  })

  it('is refused if its end is missing', () => {
    const cut = encodeMetadataFile(image).subarray(0, -1)
    expect(() => decodeMetadataFile(cut)).toThrow('Cannot read the archived metadata')
  })
})
