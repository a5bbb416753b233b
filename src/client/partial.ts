/** Lets a listing go on when the cluster refuses one of its parts, or one node does not answer. */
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
