/**
 * Chooses the partition counts, replication and configs of a queue's topics, and creates a topic
 * under the cluster's policy.
 */
import { NO_RETENTION } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import {
  checkEnoughBrokers,
  createTopics,
  fitToPolicy,
  FLUSH_ON_APACHE,
  isRefusedSetting,
  QUEUE_MARK,
  withReplicas,
} from '#client/admin'
import type { TopicPlan } from '#client/admin'
import { DELAY_LEVEL_COUNT } from './delay-levels.ts'
import type { QueueLayout } from './layout.ts'

export interface PlanOptions {
  readonly partitions?: number | undefined
}

const MIB = 1024 * 1024

/** Job delays are measured by the partition leaders' clocks (worker/leader-clocks.ts). */
export const LOG_APPEND_TIME = { name: 'message.timestamp.type', value: 'LogAppendTime' }

/** In creation order. `NAME.delayed` comes first, because it marks `NAME` as a queue's topic. */
export async function planQueueTopics(
  client: ClusterClient,
  { name, delayed, dead }: QueueLayout,
  { partitions = 1 }: PlanOptions,
): Promise<TopicPlan[]> {
  const { isHighwater } = await client.any()
  const configs = {
    // Workers delete finished jobs with DeleteRecords (worker/trimmer.ts).
    ...NO_RETENTION,
    // By default a broker refuses the records of a machine whose clock is an hour ahead.
    'message.timestamp.after.max.ms': String(Number.MAX_SAFE_INTEGER),
    // Small segments, because a broker frees disk space only by deleting whole segments.
    'segment.bytes': String(16 * MIB),
    // Setting it later would need ALTER_CONFIGS. If a policy refuses it, opening needs an option.
    ...(!isHighwater && { [FLUSH_ON_APACHE.name]: FLUSH_ON_APACHE.value }),
  }
  const dangers = Object.fromEntries(
    Object.keys(NO_RETENTION).map((key) => [key, 'waiting jobs can be deleted']),
  )
  const fallbacks = { 'segment.bytes': String(64 * MIB), 'max.message.bytes': String(2 * MIB) }
  const plans = [
    {
      name: delayed,
      // One partition for each delay level, like the levels of a hierarchical timing wheel.
      partitions: DELAY_LEVEL_COUNT,
      configs: {
        ...configs,
        [LOG_APPEND_TIME.name]: LOG_APPEND_TIME.value,
        [QUEUE_MARK.name]: QUEUE_MARK.value,
      },
      dangers: { ...dangers, [LOG_APPEND_TIME.name]: 'jobs can run at the wrong time' },
      fallbacks,
    },
    {
      name: dead,
      partitions: 1,
      configs: { ...configs, 'max.message.bytes': String(8 * MIB) },
      dangers,
      fallbacks,
    },
    { name, partitions, configs, dangers, fallbacks },
  ]
  return Promise.all(plans.map((plan) => replicated(client, plan)))
}

/** Highwater's defaults keep as many copies as the cluster allows. Apache Kafka's keep one. */
export async function replicated(client: ClusterClient, plan: TopicPlan): Promise<TopicPlan> {
  return (await client.any()).isHighwater ? plan : withReplicas(client, plan)
}

/** Ignores TOPIC_ALREADY_EXISTS, because several processes may open a new queue at once. */
export async function createIfAbsent(client: ClusterClient, plan: TopicPlan): Promise<void> {
  let [result] = await createTopics(client, [plan])
  if (isRefusedSetting(result))
    [result] = await createTopics(client, [await fitToPolicy(client, plan)])
  checkEnoughBrokers(result)
  const { errorCode = -1, errorMessage } = result ?? {}
  if (errorCode === errorCodes.TOPIC_ALREADY_EXISTS) return
  checkError(errorCode, `create topic '${plan.name}'`, errorMessage)
}
