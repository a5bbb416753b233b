/** Compares the log files of all replicas, byte by byte, after the workload has ended. */
import type { Disk } from '#foundation/io'
import { readBatchHeader, verifyBatch } from '#kafka/records'
import { Violation } from '../violation.ts'
import type { Cluster } from './cluster.ts'
import { LOG_DIR } from './profile.ts'

interface Replica {
  readonly nodeId: number
  /** By base offset. */
  readonly batches: ReadonlyMap<number, Buffer>
  readonly logStart: number
  readonly logEnd: number
}

/** Each of `nodeIds` must have all records below `committedEnd` on its disk. */
export interface ReplicatedPartition {
  readonly name: string
  readonly nodeIds: readonly number[]
  readonly committedEnd: number
}

/** Checks the replicas of these partitions; throws {@link Violation}. */
export function checkReplicas(cluster: Cluster, partitions: readonly ReplicatedPartition[]): void {
  const disks = new Map(
    cluster.nodes.map(({ id, machine }) => [id, machine.process('reader').io.disk]),
  )
  for (const { name, nodeIds, committedEnd } of partitions) {
    const replicas = nodeIds.map((nodeId) => {
      const dirs = cluster.node(nodeId)?.logDirs.map((logDir) => `${logDir}/${name}`)
      return readReplica(disks.get(nodeId) as Disk, nodeId, dirs ?? [])
    })
    compare(name, replicas, committedEnd)
  }
}

function compare(name: string, replicas: readonly Replica[], committedEnd: number): void {
  const [first, ...others] = replicas
  if (first === undefined) return
  const logStart = Math.max(...replicas.map((replica) => replica.logStart))
  for (const { nodeId, logEnd } of replicas) {
    if (logEnd < committedEnd)
      fail(`${name} ends at ${logEnd} on node ${nodeId}, committed is up to ${committedEnd}`)
  }
  for (const other of others) {
    for (const [baseOffset, bytes] of first.batches) {
      if (baseOffset < logStart || baseOffset >= committedEnd) continue
      const twin = other.batches.get(baseOffset)
      if (twin?.equals(bytes) === true) continue
      fail(`${name} on nodes ${first.nodeId} and ${other.nodeId}: offset ${baseOffset} differs`)
    }
  }
}

/** @param dirs where the replica may be */
function readReplica(disk: Disk, nodeId: number, dirs: readonly string[]): Replica {
  const dir = dirs.find((path) => disk.exists(path))
  if (dir === undefined) return { nodeId, batches: new Map(), logStart: 0, logEnd: 0 }
  const files = disk.list(dir).flatMap((entry) => (entry.name.endsWith('.log') ? entry.name : []))
  files.sort()
  const batches = new Map<number, Buffer>()
  let logEnd = Number(files[0]?.slice(0, -4) ?? 0)
  for (const file of files) {
    const bytes = disk.readFile(`${dir}/${file}`)
    for (const batch of batchesIn(bytes)) {
      batches.set(batch.baseOffset, batch.bytes)
      logEnd = batch.offsetEnd
    }
  }
  return { nodeId, batches, logStart: Number(files[0]?.slice(0, -4) ?? 0), logEnd }
}

/**
 * The log end that recovery would find on this disk: after the last valid batch in sequence. A
 * directory without a topic id counts as empty.
 */
export function recoverableEnd(disk: Disk, name: string): number {
  const dir = `${LOG_DIR}/${name}`
  const identity = `${dir}/partition.metadata`
  if (!disk.exists(identity) || !disk.readFile(identity).includes('topic_id')) return 0
  const files = disk.list(dir).filter((entry) => entry.name.endsWith('.log'))
  let end = 0
  let epoch = -1
  for (const file of files.map((entry) => entry.name).toSorted()) {
    if (Number(file.slice(0, -4)) !== end) break
    const bytes = disk.readFile(`${dir}/${file}`)
    for (const { baseOffset, offsetEnd, position } of batchesIn(bytes)) {
      const { leaderEpoch } = readBatchHeader(bytes, position)
      const isWhole = verifyBatch(bytes, position, bytes.length) === null
      if (baseOffset !== end || !isWhole || leaderEpoch < epoch) return end
      end = offsetEnd
      epoch = leaderEpoch
    }
  }
  return end
}

export interface StoredBatch {
  readonly baseOffset: number
  readonly offsetEnd: number
  readonly position: number
  readonly bytes: Buffer
}

/** Splits a `.log` file by the batches' length fields, without checking CRCs. */
export function* batchesIn(file: Buffer): Generator<StoredBatch> {
  for (let position = 0; position + 61 <= file.length;) {
    const sizeBytes = 12 + file.readInt32BE(position + 8)
    if (sizeBytes < 61) return
    const baseOffset = Number(file.readBigInt64BE(position))
    const offsetEnd = baseOffset + file.readInt32BE(position + 23) + 1
    const bytes = file.subarray(position, position + sizeBytes)
    yield { baseOffset, offsetEnd, position, bytes }
    position += sizeBytes
  }
}

function fail(message: string): never {
  throw new Violation('replicas', message)
}
