/** Waits for moves between brokers and between log dirs, and shows how far they are. */
import { formatSize, partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { isRetriable } from '#client'
import type { ClusterClient } from '#client'
import { listReassignments, logDirsOf, placesOf } from '#client/admin'
import type { LogDirMove, Reassignment } from '#client/admin'
import { Progress } from '../progress.ts'
import { withProgress } from './sizes.ts'

const POLL_MS = 500
/** Sizes cost the brokers more than the list of moves does, and a log should stay short. */
const REPORT_MS = 5_000

export interface Underway {
  readonly reassignments: readonly Reassignment[]
  readonly logDirMoves: readonly LogDirMove[]
}

export function countOf({ reassignments, logDirMoves }: Underway): number {
  return reassignments.length + logDirMoves.length
}

interface Watch {
  /** Whose reassignments to wait for; null for all. */
  readonly partitions: readonly TopicPartition[] | null
  readonly logDirMoves: readonly LogDirMove[]
  /** Infinity for no limit. */
  readonly waitMs: number
  /** Takes a line of progress now and then, unless a terminal shows a bar. */
  readonly say: (line: string) => void
  /** Ends the wait early. */
  readonly signal?: AbortSignal
}

/** Returns the moves that are still under way when the wait ends. */
export async function untilMoved(client: ClusterClient, watch: Watch): Promise<Underway> {
  const endMs = client.nowMs() + watch.waitMs
  const isOver = (): boolean => client.nowMs() >= endMs || watch.signal?.aborted === true
  const names = watch.partitions && new Set(watch.partitions.map((it) => partitionName(it)))

  /** Retries, because a broker or the controller may change during a long move. */
  const look = async (logDirMoves: readonly LogDirMove[]): Promise<Underway> => {
    for (;;) {
      try {
        const all = await listReassignments(client)
        const reassignments = all.filter((it) => names?.has(partitionName(it)) ?? true)
        return { reassignments, logDirMoves: await stillMoving(client, logDirMoves) }
      } catch (error) {
        if (!isRetriable(error) || isOver()) throw error
        await client.sleep(POLL_MS)
      }
    }
  }

  let left = await look(watch.logDirMoves)
  const total = countOf(left)
  using progress = await Progress.start('moves', total, total > 0 && !isOver())
  let reportMs = client.nowMs() + (progress.isShown ? 0 : REPORT_MS)
  while (countOf(left) > 0 && !isOver()) {
    if (client.nowMs() >= reportMs) {
      const text = await bytesText(client, left)
      if (progress.isShown) progress.detail(text)
      else watch.say(`still moving: ${countOf(left)}; ${text}`)
      reportMs = client.nowMs() + REPORT_MS
    }
    await client.sleep(Math.min(POLL_MS, Math.max(endMs - client.nowMs(), 0)))
    const before = countOf(left)
    left = await look(left.logDirMoves)
    progress.add(before - countOf(left))
  }
  return left
}

/** A broker that does not answer may be restarting, and then goes on with its moves. */
async function stillMoving(
  client: ClusterClient,
  moves: readonly LogDirMove[],
): Promise<LogDirMove[]> {
  const ids = moves.map(({ broker }) => broker)
  const logDirs = await logDirsOf(client, ids, moves, (error) => {
    if (!isRetriable(error)) throw error
  })
  const placeOf = placesOf(logDirs)
  return moves.flatMap((it) => (logDirs.has(it.broker) ? (placeOf(it, it.broker)?.move ?? []) : it))
}

async function bytesText(client: ClusterClient, left: Underway): Promise<string> {
  const { moving, silent } = await withProgress(client, left.reassignments)
  const sum = (key: 'copiedBytes' | 'totalBytes'): string =>
    formatSize([...moving, ...left.logDirMoves].reduce((bytes, it) => bytes + (it[key] ?? 0), 0))
  const trouble = silent.length === 0 ? '' : `; no answer from broker ${silent.join(', ')}`
  return `${sum('copiedBytes')} of their ${sum('totalBytes')} are copied${trouble}`
}
