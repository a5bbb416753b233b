/** What a load does to the nodes of a cluster. The kernel, their logs and their files tell it, because an overloaded node may not answer. */
import { readdirSync, statSync } from 'node:fs'
import { join } from 'node:path'
import type { Cluster, Member } from './clusters.ts'
import { peakBytesOf, resetPeakOf } from './figures.ts'

export interface Findings {
  /** The largest resident set of each node; NaN if it has ended. */
  readonly peakBytes: readonly number[]
  readonly ended: readonly Member[]
  readonly fencedIds: readonly number[]
  /** How often a leader has made an in-sync set smaller. */
  readonly shrinks: number
}

export class ClusterWatch {
  readonly #cluster: Cluster
  /** How much of each node's log has been read. */
  readonly #positions = new Map<Member, number>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
    this.take()
  }

  /** What has happened since the last call, or since the watch began. */
  take(): Findings {
    const { nodes, logLines } = this.#cluster
    const log = nodes.map((node) => this.#newLinesOf(node)).join('')
    const peakBytes = nodes.map(takePeak)
    const fencedIds = Array.from(log.matchAll(logLines.fenced), ([, id]) => Number(id))
    return {
      peakBytes,
      ended: nodes.filter((_, index) => Number.isNaN(peakBytes[index])),
      fencedIds: [...new Set(fencedIds)].sort((a, b) => a - b),
      shrinks: [...log.matchAll(logLines.shrunk)].length,
    }
  }

  #newLinesOf(node: Member): string {
    const { stderr } = node.child
    const end = stderr.lastIndexOf('\n') + 1
    const lines = stderr.slice(this.#positions.get(node) ?? 0, end)
    this.#positions.set(node, end)
    return lines
  }
}

/** A process that has ended, but is not reaped yet, still has its files in /proc, and no peak in them. */
function takePeak({ child }: Member): number {
  if (!child.running) return NaN
  const peakBytes = peakBytesOf(child.pid)
  if (!Number.isNaN(peakBytes)) resetPeakOf(child.pid)
  return peakBytes
}

/** For a cell of a table. */
export function incidentsText({ ended, fencedIds, shrinks }: Findings): string {
  const incidents = [
    ...ended.map(({ id }) => `${id} ended`),
    ...fencedIds.map((id) => `${id} fenced`),
    ...(shrinks > 0 ? [`ISR shrank ${shrinks}×`] : []),
  ]
  return incidents.join(', ') || 'none'
}

/** The size of the segments that a node has of a partition. */
export function storedBytes({ logDir }: Member, topic: string, partition: number): number {
  const folder = join(logDir, `${topic}-${partition}`)
  // A node may make the folder at its first record, and retention may remove a file at any time.
  const lenient = { throwIfNoEntry: false } as const
  if (statSync(folder, lenient) === undefined) return 0
  return readdirSync(folder)
    .filter((name) => name.endsWith('.log'))
    .reduce((sum, name) => sum + (statSync(join(folder, name), lenient)?.size ?? 0), 0)
}
