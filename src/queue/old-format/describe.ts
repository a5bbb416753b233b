/** Tells an operator which queues have the format of Highwater 0.3, or will get it. Writes nothing. */
import { checkError } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { findSignOfOldRelease } from './first-format.ts'
import type { QueueLayout } from '../storage/layout.ts'

/**
 * Null if the queue has the present format, or nothing keeps it from that. Otherwise what follows
 * the queue's name in a sentence. Throws LogError and the client's errors.
 */
export async function describeOldFormat(
  client: ClusterClient,
  layout: QueueLayout,
): Promise<string | null> {
  const { state } = layout
  const errorCode = (await client.metadata([state])).topics[0]?.errorCode ?? -1
  const isHidden = errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED
  if (!isHidden && errorCode !== errorCodes.UNKNOWN_TOPIC_OR_PARTITION) {
    checkError(errorCode, `describe topic '${state}'`)
    const version = await storedVersion(client, state)
    if (version !== null) return version < 2 ? 'has the format of Highwater 0.3' : null
  }
  const reason = await findSignOfOldRelease(client, layout, false)
  if (reason === null) return null
  return `will get the format of Highwater 0.3${isHidden ? ' unless it was upgraded' : ''}, because ${reason}`
}

/** Null for an empty log, whose first user will decide. */
async function storedVersion(client: ClusterClient, state: string): Promise<number | null> {
  const { inspectLog } = await import('../../replicated/inspect/index.ts')
  return inspectLog(client, state, async (log) => {
    if (log.summary.end === 0) return null
    // A new queue's upgrade is its first record, and no snapshot covers it while only `add` is used.
    const { version, changes, unknown } = await log.describe({ from: 0, count: 1 })
    if (changes[0]?.offset === 0 && changes[0].version > 1) return changes[0].version
    if (version === null) checkError(errorCodes.UNKNOWN_SERVER_ERROR, `read '${state}'`, unknown[0])
    return version
  })
}
