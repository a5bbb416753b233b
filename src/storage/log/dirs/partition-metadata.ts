/**
 * Reads and writes `partition.metadata`, which holds the topic id of a partition directory
 * (org.apache.kafka.storage.internals.log.PartitionMetadata). All functions fail with DiskError.
 */
import { isUuid } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import { writeWholeFile } from '#foundation/io'
import type { AsyncDisk } from '#foundation/io'
import type { DirWriter } from '../disk/dir-writer.ts'
import { PARTITION_METADATA } from '../names.ts'

export function encodePartitionMetadata(topicId: Uuid): Buffer {
  return Buffer.from(`version: 0\ntopic_id: ${topicId}`)
}

/** Writes the file without fsyncing it. */
export function writePartitionMetadata(
  disk: AsyncDisk,
  dirPath: string,
  topicId: Uuid,
): Promise<void> {
  return writeWholeFile(disk, `${dirPath}/${PARTITION_METADATA}`, encodePartitionMetadata(topicId))
}

/** Makes the file's content durable, if the file exists. */
export async function syncPartitionMetadata(writer: DirWriter, dirPath: string): Promise<void> {
  const path = `${dirPath}/${PARTITION_METADATA}`
  const { disk } = writer.files
  await writer.device.sync(async () => {
    if (!disk.exists(path)) return
    // Read first, so that one free descriptor is enough.
    const content = disk.readFile(path)
    const file = disk.open(path, 'write')
    try {
      // Write the content again before the fsync. If an earlier process failed to fsync the page,
      // the kernel has marked it as clean, and an fsync alone would skip it.
      await file.writeAsync([content], 0)
      await file.sync()
    } finally {
      file.close()
    }
  })
}

/** Returns null when the file is missing or torn. */
export function readPartitionMetadata(disk: AsyncDisk, dirPath: string): Uuid | null {
  const path = `${dirPath}/${PARTITION_METADATA}`
  if (!disk.exists(path)) return null
  const match = /^version: 0\ntopic_id: (\S+)\s*$/.exec(disk.readFile(path).toString('utf8'))
  const topicId = match?.[1]
  return topicId !== undefined && isUuid(topicId) ? topicId : null
}
