/**
 * The shared state flushes each job's id, and a power cut should not take the job alone. So
 * Highwater's brokers flush the topics of a queue with shared state. That leaves Apache Kafka, and
 * topics with a setting of their own.
 */
import { alterConfigs } from '../../client/admin/index.ts'
import type { ConfigValue } from '../../client/admin/index.ts'
import { isRetriable, KafkaError } from '../../client/index.ts'
import type { ClusterClient } from '../../client/index.ts'

const ON_HIGHWATER = { name: 'flush.before.ack', value: 'true' }
const ON_APACHE = { name: 'flush.messages', value: '1' }

export interface UnflushedTopic {
  readonly topic: string
  readonly remedy: typeof ON_APACHE
  /** Somebody has given the topic another value, which is never overwritten. */
  readonly isExplicit: boolean
}

export function findUnflushedTopics(
  topics: readonly string[],
  configs: ReadonlyMap<string, readonly ConfigValue[]>,
): UnflushedTopic[] {
  return topics.flatMap((topic) => {
    const find = ({ name }: typeof ON_APACHE) => configs.get(topic)?.find((it) => it.name === name)
    if ([ON_HIGHWATER, ON_APACHE].some((it) => find(it)?.value?.toLowerCase() === it.value))
      return []
    const remedy = find(ON_HIGHWATER) === undefined ? ON_APACHE : ON_HIGHWATER
    const isExplicit = find(remedy)?.source === 'topic'
    return isExplicit || remedy === ON_APACHE ? [{ topic, remedy, isExplicit }] : []
  })
}

/** Warns of each topic that it cannot change. It refuses nothing, because released programs run so. */
export async function turnOnFlushing(
  client: ClusterClient,
  topics: readonly UnflushedTopic[],
  warn: (code: string, message: string) => void,
): Promise<void> {
  for (const { topic, remedy, isExplicit } of topics) {
    if (!isExplicit) {
      try {
        await alterConfigs(client, { kind: 'topic', name: topic }, [remedy], false)
        continue
      } catch (error) {
        if (!(error instanceof KafkaError) && !isRetriable(error)) throw error
      }
    }
    warn(
      'JOBS_NOT_FLUSHED',
      `A power cut can take a job from topic '${topic}' and keep its id, so that get shows a job that will not run. Run 'highwater config set topic ${topic} ${remedy.name}=${remedy.value}'`,
    )
  }
}
