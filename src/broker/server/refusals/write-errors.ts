/**
 * Finds the errors in a response that keep a producer from writing. Does no I/O.
 *
 * Many producers never get as far as a Produce: they are refused when they look up their topic or
 * their transaction coordinator, ask for a producer id, or add a partition to a transaction.
 */
import type { Decoded, Draft } from '#kafka/codec'
import type { MetadataImage } from '#kafka/metadata'
import {
  AddPartitionsToTxnRequest,
  errorCodes,
  FindCoordinatorRequest,
  InitProducerIdRequest,
  MetadataRequest,
  ProduceRequest,
} from '#kafka/protocol'
import type {
  AddPartitionsToTxnResponse,
  FindCoordinatorResponse,
  InitProducerIdResponse,
  MetadataResponse,
  ProduceResponse,
} from '#kafka/protocol'

export interface WriteError {
  /** The topic's name, or its id if no topic has that id. Null if the request has no topic. */
  readonly topic: string | null
  readonly errorCode: number
  readonly message?: string | null | undefined
}

const TRANSACTION_KEY_TYPE = 1

/**
 * Codes that are not a root cause: they mean only that another partition failed, or that the
 * previous transaction is still completing.
 */
const IGNORED_ERRORS: ReadonlySet<number> = new Set([
  errorCodes.NONE,
  errorCodes.OPERATION_NOT_ATTEMPTED,
  errorCodes.CONCURRENT_TRANSACTIONS,
])

/** Yields at most one error for each topic, and none for an API that producers do not need. */
export function* writeErrorsOf(
  apiKey: number,
  request: unknown,
  response: unknown,
  image: MetadataImage,
): Generator<WriteError> {
  switch (apiKey) {
    case ProduceRequest.key: {
      const { responses } = response as Draft<typeof ProduceResponse>
      for (const { name, topicId, partitionResponses } of responses) {
        const failedPartition = partitionResponses.find(
          ({ errorCode }) => !IGNORED_ERRORS.has(errorCode),
        )
        if (failedPartition === undefined) continue
        const topic = name || (topicId && (image.topics.byId(topicId)?.name ?? topicId)) || ''
        // The error of the first invalid record is more specific than the batch's error message.
        const message =
          failedPartition.recordErrors?.[0]?.batchIndexErrorMessage ?? failedPartition.errorMessage
        yield { topic, errorCode: failedPartition.errorCode, message }
      }
      return
    }
    case MetadataRequest.key: {
      // Most producers set this flag. Admin tools, which may well ask for a missing topic, do not.
      if (!(request as Decoded<typeof MetadataRequest>).allowAutoTopicCreation) return
      for (const { name, errorCode } of (response as Draft<typeof MetadataResponse>).topics)
        if (name && errorCode !== 0) yield { topic: name, errorCode }
      return
    }
    case FindCoordinatorRequest.key: {
      const { keyType } = request as Decoded<typeof FindCoordinatorRequest>
      const coordinatorResponse = response as Draft<typeof FindCoordinatorResponse>
      const { errorCode = 0, errorMessage } =
        coordinatorResponse.coordinators?.[0] ?? coordinatorResponse
      if (keyType === TRANSACTION_KEY_TYPE && errorCode !== 0)
        yield { topic: null, errorCode, message: errorMessage }
      return
    }
    case InitProducerIdRequest.key: {
      const { errorCode } = response as Draft<typeof InitProducerIdResponse>
      if (!IGNORED_ERRORS.has(errorCode)) yield { topic: null, errorCode }
      return
    }
    case AddPartitionsToTxnRequest.key: {
      // Later versions come from brokers, which pass the error on in their response to the Produce.
      const { resultsByTopicV3AndBelow = [] } = response as Draft<typeof AddPartitionsToTxnResponse>
      for (const { name, resultsByPartition } of resultsByTopicV3AndBelow) {
        const failedPartition = resultsByPartition.find(
          (result) => !IGNORED_ERRORS.has(result.partitionErrorCode),
        )
        if (failedPartition !== undefined)
          yield { topic: name, errorCode: failedPartition.partitionErrorCode }
      }
    }
  }
}
