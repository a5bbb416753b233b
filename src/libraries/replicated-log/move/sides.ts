/**
 * Adapts an embedded log and a replicated log to `Side`, the interface through which a move copies
 * one to the other. Also stops the commits to the cluster's log, and sets its batch size limit.
 */
import { errorCodes } from '#kafka/protocol'
import { LogError } from '#storage/log'
import { KafkaError } from '#client'
import { alterConfigs, describeConfigsAt } from '#client/admin'
import type { EmbeddedLog } from '#libraries/embedded-log/directory'
import { hasCode } from '../errors.ts'
import { ReplicatedLog } from '../log.ts'
import { sync } from '../partition/sync.ts'
import { Writer } from '../partition/writer.ts'
import type { LogStorage } from '../storage/open.ts'
import type { Side } from './copy.ts'

export function directorySide(log: EmbeddedLog): Side {
  return {
    log,
    retention: log.retention,
    // One by one, so that `truncateFrom` can split them. They still share a write and a flush.
    append: (records) => Promise.all(records.map((record) => log.commit(record))),
    snapshotUpTo: (offsetMax, reader) => log.retention.storage.snapshots.read(0, offsetMax, reader),
  }
}

/** Lets a log that ends below `start` begin there, without a snapshot. */
export async function beginAt(log: EmbeddedLog, start: number): Promise<void> {
  if (log.end < start) {
    await log.saveSnapshot({ offset: start, data: Buffer.alloc(0) }, { truncate: true })
  }
  // An earlier run may have left that empty snapshot too. The real ones come after the records.
  await log.dropSnapshots()
}

export function clusterSide(storage: LogStorage): Side {
  // Only the topic limits this writer's batches, so that a user can raise the limit for a large record.
  const log = new ReplicatedLog({ ...storage, writer: new Writer(storage.records) })
  return {
    log,
    retention: storage.retention,
    // With the condition, a delayed request of an interrupted run cannot store a group again.
    append: (records, ifEnd) =>
      log.commitAll(records, { ifEnd }).catch(onApacheKafka(() => log.commitAll(records))),
    snapshotUpTo: (offsetMax, reader) =>
      storage.snapshots.load(reader, offsetMax).catch((error: unknown) => {
        if (hasCode(error, 'CORRUPT')) return null
        throw error
      }),
  }
}

/** Makes the leader refuse the commits of copies that still run, and waits for those that it has taken. */
export async function stopCommits(storage: LogStorage): Promise<void> {
  await limitBatches(storage, 0)
  await storage.fenceOthers().catch(onApacheKafka(() => sync(storage.records)))
}

/** Resolves when the leader has the new limit. A later leader learns of it before its election. */
export async function limitBatches({ records }: LogStorage, bytesMax: number): Promise<void> {
  const topic = { kind: 'topic', name: records.topic.name } as const
  const change = { name: 'max.message.bytes', value: String(bytesMax) }
  await records.retry(`set ${change.name} of`, async () => {
    // A move that was refused this change must be cancelled without the permission to it.
    const isAllowed = await alterConfigs(records.client, topic, [change], false).then(
      () => true,
      (error: unknown) => {
        if (error instanceof KafkaError && error.code === 'TOPIC_AUTHORIZATION_FAILED') return false
        throw error
      },
    )
    const configs = await records.atLeader((node) => describeConfigsAt(node, topic))
    if (configs.find(({ name }) => name === change.name)?.value === change.value) return
    if (!isAllowed) {
      const message = `Cannot set ${change.name} of topic '${topic.name}': this user lacks ALTER_CONFIGS on it`
      throw new LogError('NOT_ALLOWED', message)
    }
    throw new KafkaError(errorCodes.REQUEST_TIMED_OUT, 'see the new value at the leader')
  })
}

/** Handles the refusal of a call that needs Highwater. */
function onApacheKafka<T>(otherwise: () => Promise<T>): (error: unknown) => Promise<T> {
  return (error) => (hasCode(error, 'UNSUITABLE') ? otherwise() : Promise.reject(error))
}
