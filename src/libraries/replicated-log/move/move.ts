/**
 * Moves a log from a directory to a cluster, or back. The README has the steps. Each function may be
 * interrupted anywhere, and called again. All reject with LogError, DiskError or the client's errors.
 */
import { assert, randomUuid } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { checkMayCreateTopics, checkTopicPermissions } from '#client/admin'
import {
  describeMove,
  hasEmbeddedLog,
  openIgnoringMoveMarker,
  readMoveMarker,
  writeMoveMarker,
} from '#libraries/embedded-log/directory'
import type { EmbeddedLog, MoveMarker } from '#libraries/embedded-log/directory'
import type { LogIo } from '#libraries/state-machine'
import { isMachineLog } from '../log.ts'
import { describeState } from '../storage/header.ts'
import { openStorage } from '../storage/open.ts'
import type { LogStorage } from '../storage/open.ts'
import { copyLog } from './copy.ts'
import type { Copied } from './copy.ts'
import { beginAt, clusterSide, directorySide, limitBatches, stopCommits } from './sides.ts'

/** The most that a replicated log may have. */
const BATCH_BYTES_MAX = 64 * 1024 * 1024

export interface MoveOptions {
  /** The caller ends it. */
  readonly client: ClusterClient
  /** The log's name in the cluster. */
  readonly name: string
  readonly io: LogIo
  /** The directory, as an absolute path. */
  readonly path: string
}

/** Resolves with null if an earlier call has copied everything. */
export async function moveToCluster(options: MoveOptions): Promise<Copied | null> {
  const { client, name, io, path } = options
  const { clusterId, exists } = await lookUp(options)
  if (!hasEmbeddedLog(io.disk, path)) throw refusal(options, 'the directory has no log')
  return withDirectory(options, async (log) => {
    let mark = ownMark(options, clusterId, 'leaving', 'left')
    if (mark?.state === 'left') return null
    await checkPermissions(options)
    if (mark === null) {
      if (exists) throw nameTaken(options)
      await checkMayCreateTopics(client, `move the log '${name}'`, [name, `${name}.meta`])
      mark = { state: 'leaving', id: newId(io), name, clusterId }
      await writeMoveMarker(io.disk, path, mark)
    }
    const { id } = mark
    const storage = await openForArrival(client, mark, log)
    const { move } = storage.header
    if (move?.id !== id && !storage.header.hasArrived(id)) throw nameTaken(options)
    if (move?.state === 'cancelled')
      throw refusal(options, 'its cancellation has begun. Repeat that')
    let copied: Copied | null = null
    if (move?.state === 'arriving') {
      copied = await copyLog(directorySide(log), clusterSide(storage))
      assert(mark.state === 'leaving', 'The directory is closed before the cluster opens its log')
      await storage.header.change({ state: 'here', id })
    }
    await writeMoveMarker(io.disk, path, { ...mark, state: 'left' })
    return copied
  })
}

/** Lets the directory open again, unless the log in the cluster may have been used. */
export async function cancelMoveToCluster(options: MoveOptions): Promise<void> {
  const { client, io, path } = options
  const { clusterId, exists } = await lookUp(options)
  if (!hasEmbeddedLog(io.disk, path)) throw refusal(options, 'the directory has no log')
  return withDirectory(options, async (log) => {
    const mark = ownMark(options, clusterId, 'leaving')
    if (mark === null) return
    if (exists) {
      const { header } = await openForArrival(client, mark, log)
      if (header.hasArrived(mark.id)) {
        throw refusal(
          options,
          'the log has arrived, and may be in use. Run the move without --cancel',
        )
      }
      if (header.move?.id === mark.id) await header.change({ state: 'cancelled', id: mark.id })
    }
    await writeMoveMarker(io.disk, path, null)
  })
}

export async function moveToDirectory(options: MoveOptions): Promise<Copied> {
  const { client, name, io, path } = options
  const { clusterId, storage } = await openExisting(options)
  await checkPermissions(options)
  await checkTopicPermissions(
    client,
    `stop the writers of '${name}' for a move`,
    [name],
    ['ALTER_CONFIGS'],
  )
  return withDirectory(options, async (log) => {
    let mark = ownMark(options, clusterId, 'arriving')
    if (mark === null && (log.end > 0 || log.stats().snapshotOffset !== null)) {
      throw refusal(options, 'the directory has a log already')
    }
    const { move } = storage.header
    const hasLeft = move?.state === 'left' && move.id === mark?.id
    if (move !== null && move.state !== 'here' && !hasLeft) {
      throw refusal(options, describeState(name, move))
    }
    mark ??= { state: 'arriving', id: newId(io), name, clusterId }
    await writeMoveMarker(io.disk, path, mark)
    if (!hasLeft) {
      const { batchBytesMax } = storage.records.topic
      await storage.header.change({ state: 'left', id: mark.id, path, batchBytesMax })
    }
    await stopCommits(storage)
    await beginAt(log, storage.records.start)
    const copied = await copyLog(clusterSide(storage), directorySide(log))
    // The file of readers, even an empty one, marks the directory as a machine's.
    if (await isMachineLog(storage)) await log.retention.storage.append([])
    assert(
      storage.header.move?.state === 'left',
      'The cluster has closed a log before its directory opens',
    )
    await writeMoveMarker(io.disk, path, null)
    return copied
  })
}

/** Lets the log in the cluster open again, if the move was interrupted or its directory is gone. */
export async function cancelMoveToDirectory(options: MoveOptions): Promise<void> {
  const { name, io, path } = options
  const { clusterId, storage } = await openExisting(options)
  const { move } = storage.header
  if (move?.state !== 'left') return
  if (move.path !== path) throw refusal(options, describeState(name, move))
  await checkTopicPermissions(
    options.client,
    `cancel the move of '${name}'`,
    [`${name}.meta`],
    ['WRITE'],
  )
  const reopen = async (): Promise<void> => {
    await limitBatches(storage, move.batchBytesMax)
    await storage.header.change({ state: 'here', id: move.id })
  }
  if (!hasEmbeddedLog(io.disk, path)) return reopen()
  return withDirectory(options, async () => {
    if (ownMark(options, clusterId, 'arriving')?.id === move.id) return reopen()
    throw refusal(options, 'the log has arrived in the directory, and may be in use')
  })
}

function checkPermissions({ client, name }: MoveOptions): Promise<void> {
  const permissions = ['READ', 'WRITE', 'DESCRIBE_CONFIGS'] as const
  return checkTopicPermissions(
    client,
    `move the log '${name}'`,
    [name, `${name}.meta`],
    permissions,
  )
}

async function lookUp({ client, name }: MoveOptions) {
  const { clusterId, topics } = await client.metadata([name, `${name}.meta`])
  const found = topics.filter((it) => it.errorCode !== errorCodes.UNKNOWN_TOPIC_OR_PARTITION)
  for (const topic of found) checkError(topic.errorCode, `describe topic '${topic.name}'`)
  return { clusterId, exists: found.length > 0 }
}

async function openExisting(options: MoveOptions) {
  const { clusterId, exists } = await lookUp(options)
  if (!exists) throw refusal(options, 'the cluster has no log of that name')
  return { clusterId, storage: await openStorage(options.client, options.name, {}, { base: 0 }) }
}

function openForArrival(
  client: ClusterClient,
  { name, id }: MoveMarker,
  { start }: EmbeddedLog,
): Promise<LogStorage> {
  return openStorage(client, name, {}, { base: start, move: { state: 'arriving', id } })
}

/** The directory's lock keeps out programs, and other moves. */
async function withDirectory<T>(
  { path, io }: MoveOptions,
  work: (log: EmbeddedLog) => Promise<T>,
): Promise<T> {
  // In a cluster nothing would show that records are lost. A move that has begun must still end.
  const ignoresLoss = readMoveMarker(io.disk, path) !== null
  const options = { io, batchBytesMax: BATCH_BYTES_MAX }
  const log = await openIgnoringMoveMarker(path, options, { opener: 'command', ignoresLoss })
  try {
    return await work(log)
  } finally {
    await log.close()
  }
}

/** The directory's mark, or null. Throws if that belongs to another move. */
function ownMark(
  options: MoveOptions,
  clusterId: string | null,
  ...states: MoveMarker['state'][]
): MoveMarker | null {
  const { name, io, path } = options
  const mark = readMoveMarker(io.disk, path)
  if (mark === null) return null
  if (mark.name === name && mark.clusterId === clusterId && states.includes(mark.state)) return mark
  const where = mark.clusterId === clusterId ? '' : `. The cluster's id is ${mark.clusterId}`
  throw refusal(options, `in the directory, ${describeMove(path, mark)}${where}`)
}

function newId({ entropy }: LogIo): string {
  return randomUuid((size) => entropy.randomBytes(size))
}

function nameTaken(options: MoveOptions): LogError {
  const { name } = options
  return refusal(
    options,
    `topic '${name}' or '${name}.meta' exists already. Run this with --cancel if it has begun, and choose another name`,
  )
}

function refusal({ name, path }: MoveOptions, why: string): LogError {
  return new LogError('INVALID', `Cannot move between ${path} and the log '${name}': ${why}`)
}
