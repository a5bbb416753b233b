/**
 * Finds the log dirs whose disks are so full that they refuse records, or are about to. Their
 * partitions still look healthy.
 */
import { formatSize } from '#foundation/base'
import { within } from '#foundation/io'
import type { ClusterClient } from '#client'
import { describeLogDirs } from '#client/admin'
import { oneLine } from '../../output.ts'

/** A disk is full below both. The first is a replicated log's largest batch by default. */
const FULL = { bytes: 8 * 1024 * 1024, fraction: 0.05 }

export interface FullDisk {
  readonly broker: number
  readonly path: string
  readonly usableBytes: number
}

/** Leaves out a broker that is silent for `waitMs`, or refuses: it takes DESCRIBE on the cluster. */
export async function findFullDisks(
  client: ClusterClient,
  brokers: readonly number[],
  waitMs: number,
): Promise<FullDisk[]> {
  const fullOf = async (broker: number): Promise<FullDisk[]> => {
    const dirs = await within(client.io.clock, waitMs, describeLogDirs(client, broker, []))
    return (dirs ?? []).flatMap(({ path, usableBytes, totalBytes }) => {
      const bytesMin = Math.min(FULL.bytes, (totalBytes ?? 0) * FULL.fraction)
      return usableBytes !== null && usableBytes < bytesMin ? [{ broker, path, usableBytes }] : []
    })
  }
  return (await Promise.all(brokers.map(fullOf))).flat()
}

export function fullDiskText({ broker, path, usableBytes }: FullDisk): string {
  return `The disk of broker ${broker} is full: ${oneLine(path)} has ${formatSize(usableBytes)} left. 'highwater doctor' says how to free it.`
}
