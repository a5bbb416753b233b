/**
 * The file in which an archive stores a cluster's metadata: a snapshot of the metadata log
 * (KIP-630) without voters, offsets and timestamps. So equal metadata gives equal bytes, however
 * far the metadata log has advanced.
 */
import {
  applyRecords,
  emptyImage,
  encodeRecord,
  MetadataError,
  snapshotRecords,
} from '#kafka/metadata'
import type { MetadataImage } from '#kafka/metadata'
import { decodeSnapshot, encodeSnapshot } from '#broker/quorum'

export function encodeMetadataFile(image: MetadataImage): Buffer {
  return Buffer.concat([...metadataFileParts(image)])
}

/** The same bytes in parts of about 256 KiB, between which a broker can let its loop turn. */
export function metadataFileParts(image: MetadataImage): Generator<Buffer> {
  return encodeSnapshot({
    epoch: 0,
    lastContainedLogTimestampMs: 0,
    nowMs: 0,
    controlState: { kraftVersion: 0, voters: null },
    values: encodedRecords(image),
  })
}

function* encodedRecords(image: MetadataImage): Generator<Buffer> {
  const { metadataVersion } = image.features
  for (const record of snapshotRecords(image)) yield encodeRecord(record, metadataVersion)
}

/** @throws MetadataError */
export function decodeMetadataFile(bytes: Buffer): MetadataImage {
  const snapshot = decodeSnapshot(bytes)
  if (typeof snapshot !== 'string') return applyRecords(emptyImage, snapshot.records())
  throw new MetadataError('MALFORMED_RECORD', `Cannot read the archived metadata: ${snapshot}`)
}
