/**
 * A queue's topics must flush before they acknowledge, because a retry or a delay copies a job and
 * then gives up its original. Highwater's brokers see to that themselves. That leaves Apache Kafka,
 * and topics with a setting of their own, which is never overwritten.
 */
import { alterConfigs } from '../../client/admin/index.ts'
import type { ConfigValue } from '../../client/admin/index.ts'
import { isRetriable, KafkaError } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'

export const FLUSH_ON_APACHE = { name: 'flush.messages', value: '1' }

/** Returns null if the topic flushes afterwards, and otherwise the setting that it needs. */
export async function turnOnFlushing(
  client: ClusterClient,
  topic: string,
  configs: readonly ConfigValue[],
): Promise<string | null> {
  const messages = configs.find(({ name }) => name === FLUSH_ON_APACHE.name)
  if (messages?.value === FLUSH_ON_APACHE.value) return null
  const beforeAck = configs.find(({ name }) => name === 'flush.before.ack')
  if (beforeAck !== undefined) {
    const isOff = beforeAck.source === 'topic' && beforeAck.value?.trim().toLowerCase() === 'false'
    return isOff ? 'flush.before.ack=auto' : null
  }
  if (messages?.source !== 'topic') {
    try {
      await alterConfigs(client, { kind: 'topic', name: topic }, [FLUSH_ON_APACHE], false)
      return null
    } catch (error) {
      if (!(error instanceof KafkaError) && !isRetriable(error)) throw error
    }
  }
  return `${FLUSH_ON_APACHE.name}=${FLUSH_ON_APACHE.value}`
}
