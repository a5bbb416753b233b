/**
 * Implements `erase`, which removes a replicated log's deleted records from the brokers' disks. For
 * a state machine, it first takes a snapshot and deletes all earlier changes and snapshots. The
 * README says why that loses nothing.
 */
import { assert } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import { KafkaError, nullOnError } from '#client'
import { checkTopicPermissions, eraseTopics, groupOffsets } from '#client/admin'
import type { EraseOptions } from '#libraries/state-machine'
import { asLogError, closed } from './errors.ts'
import type { DueSnapshot } from './snapshotter.ts'
import type { LogStorage } from './storage/open.ts'

/** An instance that has not read a change by then loads a snapshot, and cannot tell that change's result. */
const CATCH_UP_MS = 1_000
const ROUNDS_MAX = 3
const QUEUE_READER_PREFIX = 'queue:'

/** Deletes all changes and snapshots before a new snapshot, and erases them. Rejects with LogError. */
export function eraseMachine(
  storage: LogStorage,
  takeSnapshot: () => Promise<DueSnapshot>,
  options: EraseOptions,
): Promise<void> {
  return storage.retention.withRoomToErase(options, () => eraseAll(storage, takeSnapshot, options))
}

async function eraseAll(
  storage: LogStorage,
  takeSnapshot: () => Promise<DueSnapshot>,
  options: EraseOptions,
): Promise<void> {
  const { records, retention, snapshots, fingerprints } = storage
  await checkPermissions(storage)
  let snapshot = await takeSnapshot()
  const { offset } = snapshot
  await retention.awaitErasable(offset, options, () => advanceQueues(storage))
  for (let round = 1; round <= ROUNDS_MAX; round++) {
    await records.client.sleep(CATCH_UP_MS)
    if (round > 1) snapshot = await takeSnapshot()
    // Only this snapshot stays, and a reader with results cannot restart before it.
    if (snapshot.offset > offset && retention.hasResultReaders)
      await retention.awaitErasable(snapshot.offset, options, () => advanceQueues(storage))
    const { fingerprint } = snapshot
    const isReplaced = await snapshots.replaceEarlier(snapshot, async () => {
      if (fingerprint !== null) await fingerprints.add(fingerprint)
      assert(snapshot.offset >= offset, 'The verified snapshot covers all records that are erased')
      await retention.trimForErasure(offset, options)
    })
    if (isReplaced && !(await snapshots.mayHaveStateBefore(offset))) return eraseFiles(storage)
  }
  const message = `Cannot erase '${records.topic.name}' now: other instances keep storing snapshots`
  throw new LogError('BUSY', message)
}

async function checkPermissions({ records: { client, topic } }: LogStorage): Promise<void> {
  try {
    await checkTopicPermissions(
      client.patient,
      'delete its records',
      [topic.name, `${topic.name}.meta`],
      ['DELETE'],
    )
  } catch (cause) {
    throw client.isEnded ? closed(topic.name) : asLogError(cause, `erase '${topic.name}'`)
  }
}

/** Removes what the log's topics have deleted from the brokers' disks. Rejects with LogError. */
export async function eraseFiles({ records: { client, topic } }: LogStorage): Promise<void> {
  try {
    await eraseTopics(client.patient, [topic.name, `${topic.name}.meta`])
  } catch (cause) {
    const error = asLogError(cause, `erase '${topic.name}'`)
    const errorCode = cause instanceof KafkaError ? cause.errorCode : 0
    // FAILED would say that the log is no longer usable.
    const isRefused =
      errorCode === errorCodes.UNSUPPORTED_VERSION || errorCode === errorCodes.POLICY_VIOLATION
    throw isRefused ? new LogError('UNSUITABLE', error.message, cause) : error
  }
}

/** A job queue stores its position only after minutes, so ask its group, if this user may. */
async function advanceQueues({ records, retention }: LogStorage): Promise<void> {
  for (const reader of Array.from(retention.storage.table.readers.values())) {
    if (!reader.name.startsWith(QUEUE_READER_PREFIX)) continue
    const group = { group: reader.name.slice(QUEUE_READER_PREFIX.length), kind: 'share' } as const
    const offsets = await nullOnError(groupOffsets(records.client, group), () => {})
    const done = offsets?.find((it) => it.topic === records.topic.name && it.partition === 0)
    const offset = records.base + (done?.offset ?? 0)
    const { end } = await retention.storage.bounds()
    if (offset > reader.offset && offset <= end) await retention.advance({ ...reader, offset })
  }
}
