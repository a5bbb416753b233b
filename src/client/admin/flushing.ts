/**
 * Makes a topic of a job queue or a replicated log flush before it acknowledges a write.
 * Highwater's brokers do that by default, so this file sets `flush.messages=1` only on Apache
 * Kafka. A flush setting on the topic itself is never overwritten: the caller is told which setting
 * the topic needs.
 */
import type { ClusterClient } from '../cluster-client.ts'
import { isRetriable, KafkaError } from '../errors.ts'
import { alterConfigs } from './configs.ts'
import type { ConfigValue } from './configs.ts'

export const FLUSH_ON_APACHE = { name: 'flush.messages', value: '1' }

/**
 * Returns null if the topic flushes afterwards, and otherwise the setting that it needs. Throws the
 * client's errors that are worth a retry.
 */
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
      if (!(error instanceof KafkaError) || isRetriable(error)) throw error
    }
  }
  return `${FLUSH_ON_APACHE.name}=${FLUSH_ON_APACHE.value}`
}
