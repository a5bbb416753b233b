import { errorCodes } from '#kafka/protocol'
import { Backoff, KafkaError, isRetriable } from '#client'
import type { ClusterClient } from '#client'

/** A restore is long, so it sits out an election or a restart even with a short request timeout. */
const PATIENCE_MS_MIN = 60_000

/**
 * Repeats `work` while it fails for a reason that may pass. The time limit restarts whenever `work`
 * calls `onProgress`.
 */
export async function withRestoreRetries<T>(
  client: ClusterClient,
  work: (onProgress: () => void) => Promise<T>,
): Promise<T> {
  const backoff = new Backoff(client, Math.max(client.timeoutMs, PATIENCE_MS_MIN))
  for (;;) {
    try {
      return await work(() => backoff.reset())
    } catch (error) {
      // An earlier step was lost, and the next try asks where the log ends.
      const isGap =
        error instanceof KafkaError && error.errorCode === errorCodes.OUT_OF_ORDER_SEQUENCE_NUMBER
      if (!(isGap || isRetriable(error)) || !(await backoff.wait())) throw error
    }
  }
}
