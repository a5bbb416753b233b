import { ConsumerProtocolSubscription } from '../../../protocol/index.ts'
import { Reader, WireError } from '../../../wire/index.ts'

/**
 * Returns the topics in a consumer's subscription, or null if it cannot be parsed. Decodes it as
 * version 0: later versions only append fields, which the coordinator does not need.
 */
export function subscribedTopicsOf(metadata: Buffer): readonly string[] | null {
  const reader = new Reader(metadata)
  try {
    if (reader.int16() < 0) return null
    return ConsumerProtocolSubscription.decode(reader, 0).topics
  } catch (error) {
    if (error instanceof WireError) return null
    throw error
  }
}
