/** Downgrades error codes that the request's API version does not support. */
import { errorCodes } from '#kafka/protocol'

/** @param minVersion the first version of the API that knows PRODUCER_FENCED (KIP-588) */
export function downgradeProducerFenced(
  minVersion: number,
  apiVersion: number,
  errorCode: number,
): number {
  const isTooNew = errorCode === errorCodes.PRODUCER_FENCED && apiVersion < minVersion
  return isTooNew ? errorCodes.INVALID_PRODUCER_EPOCH : errorCode
}

/** @param minVersion the first version of the API that knows TRANSACTION_ABORTABLE (KIP-890) */
export function downgradeTransactionAbortable(
  minVersion: number,
  apiVersion: number,
  errorCode: number,
): number {
  const isTooNew = errorCode === errorCodes.TRANSACTION_ABORTABLE && apiVersion < minVersion
  return isTooNew ? errorCodes.INVALID_TXN_STATE : errorCode
}
