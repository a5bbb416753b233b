/** Fetches a snapshot from the leader, chunk by chunk (KIP-630). */
import type { AsyncFile } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import { errorCodes, FetchSnapshotRequest, FetchSnapshotResponse } from '#kafka/protocol'
import type { Address, LeaderAndEpoch, QuorumEvent } from '../core/state.ts'
import type { Peers } from '../network/peers-driver.ts'
import { endpointIn, METADATA_TOPIC } from '../network/wire-requests.ts'
import { isFullDisk } from '../storage/files-driver.ts'
import { decodeSnapshot, snapshotFileName } from './snapshot-file.ts'
import type { SnapshotId } from './snapshot-file.ts'
import type { FoundSnapshot, SnapshotDeps } from './snapshots-driver.ts'

export interface SnapshotFetchOptions {
  readonly nodeId: number
  readonly directoryId: string
  readonly clusterId: string | null
  /** Size limit of one chunk. */
  readonly bytesMax: number
}

/** The peer no longer leads or no longer has the snapshot. A new Fetch tells what to get. */
class SnapshotGone extends Error {
  override readonly name = 'SnapshotGone'
  readonly leaderInfo: LeaderAndEpoch

  constructor(leaderInfo: LeaderAndEpoch) {
    super(`The snapshot cannot be had: error ${leaderInfo.errorCode}`)
    this.leaderInfo = leaderInfo
  }
}

/** Fetches one snapshot at a time into `<name>.part`. */
export class SnapshotFetcher {
  readonly #deps: SnapshotDeps
  readonly #dir: string
  readonly #peers: Peers
  readonly #options: SnapshotFetchOptions
  readonly #report: (event: QuorumEvent) => void
  #fetched: FoundSnapshot | null = null
  #generation = 0
  #creating: Promise<unknown> = Promise.resolve()

  constructor(
    deps: SnapshotDeps,
    dir: string,
    peers: Peers,
    options: SnapshotFetchOptions,
    report: (event: QuorumEvent) => void,
  ) {
    this.#deps = deps
    this.#dir = dir
    this.#peers = peers
    this.#options = options
    this.#report = report
  }

  /**
   * Starts a fetch and reports its progress and outcome. An earlier fetch is silently abandoned.
   */
  start(from: Address, epoch: number, id: SnapshotId): void {
    this.#fetched = null
    const generation = ++this.#generation
    const report = (event: QuorumEvent): void => {
      if (generation === this.#generation) this.#report(event)
    }
    this.#fetch(from, epoch, id, () => generation === this.#generation, report).then(
      (snapshot) => {
        if (snapshot === null || generation !== this.#generation) return
        this.#fetched = { id, snapshot }
        report({ kind: 'snapshotFetched', id })
      },
      (error: unknown) => {
        const { telemetry } = this.#deps
        const leaderInfo = error instanceof SnapshotGone ? error.leaderInfo : null
        const text = `Cannot fetch metadata snapshot ${snapshotFileName(id)}: ${error instanceof Error ? error.message : String(error)}`
        const isFull = isFullDisk(error)
        telemetry.log(isFull ? 'error' : 'warn', 'quorum.snapshot.fetch.failed', text)
        report(isFull ? { kind: 'diskFull' } : { kind: 'snapshotFailed', leaderInfo })
      },
    )
  }

  stop(): void {
    this.#generation += 1
  }

  /** Durably gives the fetched snapshot its final name; null if there is none. Throws DiskError. */
  async install(): Promise<FoundSnapshot | null> {
    const fetched = this.#fetched
    this.#fetched = null
    if (fetched === null) return null
    const { disk } = this.#deps
    const path = `${this.#dir}/${snapshotFileName(fetched.id)}`
    await disk.renameAsync(`${path}.part`, path)
    await disk.syncDirectory(this.#dir)
    return fetched
  }

  async #fetch(
    from: Address,
    epoch: number,
    id: SnapshotId,
    isWanted: () => boolean,
    report: (event: QuorumEvent) => void,
  ): Promise<FoundSnapshot['snapshot'] | null> {
    const { disk } = this.#deps
    const path = `${this.#dir}/${snapshotFileName(id)}.part`
    const connection = await this.#peers.connect(from, 'snapshot')
    const file = await this.#createPart(path, isWanted)
    if (file === null) return null
    try {
      for (let position = 0, size = Infinity; position < size;) {
        const draft = this.#draft(epoch, id, position)
        const answer = await connection.send(FetchSnapshotRequest, FetchSnapshotResponse, draft)
        if (!isWanted()) return null
        const chunk = chunkOf(answer)
        size = chunk.size
        if (chunk.bytes.length === 0 || chunk.position !== position) {
          throw new Error(`found ${chunk.bytes.length} bytes at ${chunk.position} of ${size}`)
        }
        await file.writeAsync([Buffer.from(chunk.bytes)], position)
        position += chunk.bytes.length
        report({ kind: 'snapshotProgress' })
      }
      await file.sync()
    } finally {
      file.close()
    }
    const snapshot = decodeSnapshot(disk.readFile(path))
    if (typeof snapshot === 'string') throw new Error(snapshot)
    return snapshot
  }

  /**
   * One at a time, so that an abandoned fetch never removes the file of the one that replaced it.
   */
  #createPart(path: string, isWanted: () => boolean): Promise<AsyncFile | null> {
    const { disk } = this.#deps
    const created = this.#creating.then(async () => {
      if (!isWanted()) return null
      await disk.removeAsync(path)
      return disk.openAsync(path, 'exclusive')
    })
    this.#creating = created.catch(() => undefined)
    return created
  }

  #draft(
    currentLeaderEpoch: number,
    { offsetEnd, epoch }: SnapshotId,
    position: number,
  ): Parameters<typeof FetchSnapshotRequest.toBuffer>[1] {
    const { clusterId, nodeId, directoryId, bytesMax } = this.#options
    const partition = {
      partition: 0,
      currentLeaderEpoch,
      snapshotId: { endOffset: offsetEnd, epoch },
      position,
      replicaDirectoryId: directoryId,
    }
    return {
      clusterId,
      replicaId: nodeId,
      maxBytes: bytesMax,
      topics: [{ name: METADATA_TOPIC, partitions: [partition] }],
    }
  }
}

function chunkOf(answer: Decoded<typeof FetchSnapshotResponse>): {
  readonly size: number
  readonly position: number
  readonly bytes: Buffer
} {
  const found = answer.topics[0]?.partitions[0]
  const errorCode = found === undefined ? answer.errorCode : found.errorCode
  if (found === undefined || errorCode !== errorCodes.NONE) {
    const { leaderId, leaderEpoch } = found?.currentLeader ?? { leaderId: -1, leaderEpoch: -1 }
    const id = leaderEpoch <= 0 || leaderId < 0 ? null : leaderId
    const leaderEndpoint = endpointIn(answer.nodeEndpoints, id)
    throw new SnapshotGone({ errorCode, epoch: leaderEpoch, leaderId: id, leaderEndpoint })
  }
  return { size: found.size, position: found.position, bytes: found.unalignedRecords }
}
