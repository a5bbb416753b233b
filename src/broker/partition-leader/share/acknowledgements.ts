/** Checks the form of a partition's acknowledgements, and turns them into ranges of one type each. */
import { errorCodes } from '#kafka/protocol'

/** Kafka's acknowledge types. A gap is an acquired offset at which the client found no record. */
export const GAP = 0
export const ACCEPT = 1
export const RELEASE = 2
export const REJECT = 3
export const RENEW = 4

/** As in the request: one type for the whole range, or one for each offset. */
export interface AcknowledgementBatch {
  readonly firstOffset: number
  readonly lastOffset: number
  readonly acknowledgeTypes: readonly number[]
}

export interface Acknowledgement {
  readonly first: number
  end: number
  readonly type: number
}

export interface ShareRequestRefusal {
  readonly errorCode: number
  /** Null: the code says it all. */
  readonly errorMessage: string | null
}

export function refusal(
  errorCode: number,
  errorMessage: string | null = null,
): ShareRequestRefusal {
  return { errorCode, errorMessage }
}

/**
 * Returns ascending ranges that do not overlap, or INVALID_REQUEST (the rules of
 * KafkaApis.validateAcknowledgementBatches).
 *
 * @param mayRenew the request has set `IsRenewAck`
 */
export function parseAcknowledgements(
  batches: readonly AcknowledgementBatch[],
  mayRenew: boolean,
): Acknowledgement[] | ShareRequestRefusal {
  const parsed: Acknowledgement[] = []
  for (const batch of batches) {
    const { firstOffset, lastOffset, acknowledgeTypes } = batch
    const problem = problemOf(batch, parsed.at(-1)?.end ?? 0, mayRenew ? RENEW : REJECT)
    if (problem !== null) {
      const message = `Cannot acknowledge offsets ${firstOffset} to ${lastOffset}: ${problem}`
      return refusal(errorCodes.INVALID_REQUEST, message)
    }
    let first = firstOffset
    for (const type of acknowledgeTypes) {
      const end = acknowledgeTypes.length === 1 ? lastOffset + 1 : first + 1
      const last = parsed.at(-1)
      if (last?.end === first && last.type === type) last.end = end
      else parsed.push({ first, end, type })
      first = end
    }
  }
  return parsed
}

function problemOf(
  { firstOffset, lastOffset, acknowledgeTypes: types }: AcknowledgementBatch,
  offsetMin: number,
  typeMax: number,
): string | null {
  if (firstOffset < offsetMin || lastOffset < firstOffset) {
    return 'ranges must ascend from 0 on, and must not overlap'
  }
  if (types.length !== 1 && types.length !== lastOffset - firstOffset + 1) {
    return `found ${types.length} types, allowed are one for all offsets or one for each`
  }
  const wrong = types.find((type) => type < GAP || type > typeMax)
  if (wrong === undefined) return null
  return `found type ${wrong}, allowed are ${GAP} to ${REJECT}, and ${RENEW} with IsRenewAck`
}
