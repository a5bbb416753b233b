/** EraseRecords, a private API of Highwater: removes deleted records from this broker's disks now. */
import { partitionName } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { EraseRecordsApi } from '#kafka/protocol/extensions'
import { LogError } from '#storage/log'
import type { Erasure } from '#storage/log'
import { authorizeEachTopic, topicAuthorizerFor } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import { isInternalTopic } from '../topic-names.ts'

export const eraseRecords = defineHandler(EraseRecordsApi, {
  authorize: authorizeEachTopic((authContext) => topicAuthorizerFor(authContext, 'DELETE')),
  async handle(broker, { topics }, { authorizeTopic }) {
    const erasures = new Map<string, Erasure>()
    const compactedIds = new Set<string>()
    try {
      for (const { name: topic, partitions } of topics) {
        const errorCode =
          authorizeTopic?.(topic) || (isInternalTopic(topic) && errorCodes.INVALID_TOPIC_EXCEPTION)
        if (errorCode) return { errorCode }
        const image = broker.image().topics.byName(topic)
        for (const { partitionIndex: partition, start, end } of partitions) {
          if (image?.partitions[partition] === undefined)
            return { errorCode: errorCodes.UNKNOWN_TOPIC_OR_PARTITION }
          const name = partitionName(topic, partition)
          if (erasures.has(name)) return { errorCode: errorCodes.INVALID_REQUEST }
          const log = (await broker.logs.get(topic, partition)?.open().catch(nullIfStray)) ?? null
          erasures.set(name, { topic, partition, log, start, end })
          if (log?.config.cleanupCompact) compactedIds.add(image.id)
        }
      }
      if (erasures.size > 0) await broker.logs.eraser.erase([...erasures.values()])
      const failure = compactedIds.size > 0 && (await broker.erasureMarks.add([...compactedIds]))
      if (!failure) return { errorCode: errorCodes.NONE }
      return refusal(
        failure.isRetriable,
        `Cannot tell the backup of the erasure: ${failure.reason}`,
      )
    } catch (error) {
      if (!(error instanceof LogError)) throw error
      return refusal(['BUSY', 'CLOSED', 'TOO_MANY_FILES'].includes(error.code), error.message)
    }
  },
})

/**
 * A power cut may tear the topic id of a partition that was never flushed. Its directory is then a
 * stray, which the eraser refuses only if it has records.
 */
function nullIfStray(error: unknown): null {
  if (error instanceof LogError && error.code === 'WRONG_IDENTITY') return null
  throw error
}

function refusal(mayPass: boolean, errorMessage: string) {
  const errorCode = mayPass ? errorCodes.REPLICA_NOT_AVAILABLE : errorCodes.POLICY_VIOLATION
  return { errorCode, errorMessage }
}
