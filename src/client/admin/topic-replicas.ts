/**
 * Chooses the replication factor and `min.insync.replicas` of a topic that a library creates.
 * Apache Kafka's default is one replica, however many brokers the cluster has.
 */
import { isRetriable } from '#kafka/protocol'
import type { ClusterClient } from '../cluster-client.ts'
import { checkError } from '../errors.ts'
import { listBrokers } from './brokers.ts'
import type { TopicPlan } from './topic-policy.ts'
import { checkEnoughBrokers, createTopicWithOthers } from './topics.ts'

const REPLICAS_MAX = 3
const MIN_ISR = 'min.insync.replicas'

/**
 * Returns the plan with a replica on each broker, up to three, of which two must then be in sync.
 * Throws the client's errors.
 */
export async function withReplicas(client: ClusterClient, plan: TopicPlan): Promise<TopicPlan> {
  const { replicationFactor, minInsync } = await chooseReplicas(client, plan.name)
  return {
    ...plan,
    replicationFactor,
    configs: { ...plan.configs, [MIN_ISR]: String(minInsync) },
    dangers: { ...plan.dangers, [MIN_ISR]: 'the loss of one broker can lose confirmed records' },
  }
}

/** Fewer than three replicas stay for good, so the cluster's defaults must not ask for more. */
async function chooseReplicas(client: ClusterClient, name: string) {
  const brokerCount = (await listBrokers(client)).length
  if (brokerCount >= REPLICAS_MAX) return { replicationFactor: REPLICAS_MAX, minInsync: 2 }
  const trial = await createTopicWithOthers(client, { name }, { validateOnly: true })
  checkEnoughBrokers(trial)
  if (trial !== undefined && isRetriable(trial.errorCode))
    checkError(trial.errorCode, `create topic '${name}'`, trial.errorMessage)
  // The controller may know of a broker that has just come.
  const count = Math.min(REPLICAS_MAX, Math.max(brokerCount, trial?.replicationFactor ?? 1))
  const wanted = Number(trial?.configs?.find((it) => it.name === MIN_ISR)?.value ?? 1)
  return {
    replicationFactor: count,
    minInsync: count === REPLICAS_MAX ? 2 : Math.min(count, wanted),
  }
}
