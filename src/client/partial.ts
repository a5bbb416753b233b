/**
 * Error handling for listings that may be incomplete: if the cluster refuses one request, or one
 * node does not answer, the error goes to a callback and the listing continues.
 */
import { KafkaError, isRetriable } from './errors.ts'

/** Is told why a part of a listing is missing. A listing without it throws the error instead. */
export type OnMissing = (error: Error) => void

/** Tells `onMissing` of the error, or throws it if there is no `onMissing`. */
export function reportMissing(error: Error, onMissing: OnMissing | undefined): void {
  if (onMissing === undefined) throw error
  onMissing(error)
}

/** Returns the answer, or null after it has told `onMissing` why there is none. Bugs are thrown. */
export async function nullOnError<T>(
  answer: Promise<T>,
  onMissing: OnMissing | undefined,
): Promise<T | null> {
  try {
    return await answer
  } catch (error) {
    if (!(error instanceof KafkaError || isRetriable(error))) throw error
    reportMissing(error as Error, onMissing)
    return null
  }
}
