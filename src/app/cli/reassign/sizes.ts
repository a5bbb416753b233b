/**
 * Computes partition sizes from the brokers' log dirs, estimates how many bytes each reassignment
 * has copied, and says which copied data a cancellation would delete.
 */
import { formatSize, partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import { logDirsOf, placesOf } from '#client/admin'
import type { LogDirs, Reassignment } from '#client/admin'
import type { Sizes } from './planner.ts'

/** A partition is as large as its largest replica. */
export function sizesIn(logDirs: LogDirs): Sizes {
  const sizes = new Map<string, number>()
  for (const replica of [...logDirs.values()].flat().flatMap(({ replicas }) => replicas)) {
    const name = partitionName(replica)
    sizes.set(name, Math.max(sizes.get(name) ?? 0, replica.sizeBytes))
  }
  return sizes
}

export interface Moving extends Reassignment {
  /** Sum over all new replicas; null if one of their brokers is unreachable. */
  readonly copiedBytes: number | null
  readonly totalBytes: number | null
}

/**
 * Estimates progress in bytes: a new replica is complete when it is as large as the largest one.
 *
 * @returns also the brokers of these partitions that do not answer
 */
export async function withProgress(
  client: ClusterClient,
  reassignments: readonly Reassignment[],
): Promise<{ moving: Moving[]; silent: number[] }> {
  const ids = [...new Set(reassignments.flatMap(({ replicas }) => replicas))]
  const logDirs = await logDirsOf(client, ids, reassignments, () => {})
  const [placeOf, sizes] = [placesOf(logDirs), sizesIn(logDirs)]
  const moving = reassignments.map((it) => {
    if (!it.adding.every((id) => logDirs.has(id)))
      return { ...it, copiedBytes: null, totalBytes: null }
    return {
      ...it,
      copiedBytes: it.adding.reduce((sum, id) => sum + (placeOf(it, id)?.sizeBytes ?? 0), 0),
      totalBytes: (sizes.get(partitionName(it)) ?? 0) * it.adding.length,
    }
  })
  return { moving, silent: ids.filter((id) => !logDirs.has(id)) }
}

/** Says which copied data would be deleted if these reassignments were cancelled. */
export async function cancellationLosses(
  client: ClusterClient,
  reassignments: readonly Reassignment[],
): Promise<string[]> {
  const { moving } = await withProgress(client, reassignments)
  return moving.map((it) => {
    const cancel = `Would cancel the move of ${partitionName(it)}`
    if (it.adding.length === 0) return cancel
    const copied = it.copiedBytes === null ? 'what was' : `the ${formatSize(it.copiedBytes)}`
    return `${cancel}, and delete ${copied} copied to broker ${it.adding.join(', ')}`
  })
}
