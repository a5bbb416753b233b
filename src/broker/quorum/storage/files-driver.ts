/**
 * Reads and writes the `quorum-state` file. Also replaces snapshots and `meta.properties` atomically
 * and durably.
 */
import { DiskError } from '#foundation/io'
import type { AsyncDisk } from '#foundation/io'
import { LogError } from '#storage/log'
import type { VoterSet } from '../core/voters.ts'
import { QuorumError } from '../error.ts'
import { decodeQuorumState, encodeQuorumState, QUORUM_STATE_FILE } from './quorum-state.ts'
import type { Election } from './quorum-state.ts'

/**
 * Replaces `dir/name` by `content` such that after a crash there is the old file or the new one,
 * whole. `content` is written chunk by chunk, with `pause` awaited between two of them.
 *
 * @throws DiskError
 */
export async function replaceFile(
  disk: AsyncDisk,
  dir: string,
  name: string,
  content: Iterable<Uint8Array>,
  pause: () => Promise<void> = () => Promise.resolve(),
): Promise<number> {
  const temporary = `${dir}/${name}.part`
  // Each call takes a turn of the event loop, and a vote waits for all. So remove only what is there.
  const file = await disk.openAsync(temporary, 'exclusive').catch(async (error: unknown) => {
    if (!(error instanceof DiskError) || error.code !== 'EXISTS') throw error
    await disk.removeAsync(temporary)
    return disk.openAsync(temporary, 'exclusive')
  })
  let sizeBytes = 0
  try {
    for (const chunk of content) {
      if (sizeBytes > 0) await pause()
      sizeBytes += await file.writeAsync([chunk], sizeBytes)
    }
    await file.sync()
  } catch (error) {
    file.close()
    await disk.removeAsync(temporary)
    throw error
  }
  file.close()
  await disk.renameAsync(temporary, `${dir}/${name}`, 'file')
  await disk.syncDirectory(dir)
  return sizeBytes
}

/**
 * Reads the stored election state; null if the replica has never taken part in an election.
 *
 * @throws QuorumError `DAMAGED`, because without this state it might vote twice in an epoch
 */
export function readElection(disk: AsyncDisk, dir: string): Election | null {
  const path = `${dir}/${QUORUM_STATE_FILE}`
  if (!disk.exists(path)) return null
  const text = disk.readFile(path).toString('utf8')
  const election = decodeQuorumState(text)
  if (election !== null) return election
  throw new QuorumError(
    'DAMAGED',
    `Cannot read ${path}: found ${JSON.stringify(text.slice(0, 100))}, wanted a quorum state`,
  )
}

/** Durable when it resolves. Throws DiskError. */
export async function writeElection(
  disk: AsyncDisk,
  dir: string,
  election: Election,
  kraftVersion: number,
  voters: VoterSet,
): Promise<void> {
  const voterIds = voters.map(({ id }) => id)
  const text = encodeQuorumState(election, kraftVersion, voterIds)
  await replaceFile(disk, dir, QUORUM_STATE_FILE, [Buffer.from(text)])
}

/** True when the disk was only full: nothing is broken, and a later try may succeed. */
export function isFullDisk(error: unknown): boolean {
  return (error instanceof DiskError || error instanceof LogError) && error.code === 'NO_SPACE'
}
