/**
 * Lists the topics and group configs that an administrator must create in advance for a queue whose
 * programs may not create them. Changes nothing in the cluster.
 */
import { errorCodes } from '#kafka/protocol'
import { KafkaError, retry } from '#client'
import type { ClusterClient } from '#client'
import { fitToPolicy } from '#client/admin'
import type { TopicPlan } from '#client/admin'
import { loadReplicatedLog } from '../state/replicated-log.ts'
import { groupSettingsOf, TAKES_DEAD_LETTERS } from '../storage/group-setup.ts'
import { planHistoryTopic } from '../storage/history.ts'
import type { QueueLayout } from '../storage/layout.ts'
import { checkSuitable } from '../storage/setup.ts'
import { planQueueTopics } from '../storage/topic-plans.ts'
import type { PlanOptions } from '../storage/topic-plans.ts'

type Settings = Readonly<Record<string, string>>

export interface DeclaredTopic {
  readonly name: string
  /** A queue without shared state or a history needs only those for `jobs`. */
  readonly usedFor: 'jobs' | 'shared state' | 'history'
  readonly partitions: number
  /** Null for the cluster's default. */
  readonly replicationFactor: number | null
  /** The history also needs `retention.ms`, with the value of `keepHistoryMs`. */
  readonly configs: Settings
  /** What the cluster's policy refuses, and `configs` therefore lacks or replaces. */
  readonly refused: Settings
  /** A cluster validates only a topic that does not exist, and for a user who may create it. */
  readonly status: 'accepted' | 'exists' | 'unchecked'
}

export interface Declaration {
  readonly topics: readonly DeclaredTopic[]
  readonly group: { readonly name: string; readonly configs: Settings }
  readonly features: Readonly<Record<string, number>>
}

/** Changes nothing. Throws QueueError and the client's errors, also if a policy rules the queue out. */
export async function declareQueue(
  client: ClusterClient,
  layout: QueueLayout,
  options: PlanOptions,
): Promise<Declaration> {
  const { planLogTopics } = await loadReplicatedLog()
  return retry(client, async () => {
    await checkSuitable(client, layout, options).catch(nullIfDenied)
    const topics: DeclaredTopic[] = []
    for (const plan of await planQueueTopics(client, layout, options)) {
      const configs = { ...plan.configs, ...(plan.name === layout.dead && TAKES_DEAD_LETTERS) }
      topics.push(await declareTopic(client, { ...plan, configs }, 'jobs'))
    }
    for (const plan of await planLogTopics(client, layout.state))
      topics.push(await declareTopic(client, plan, 'shared state'))
    const history = await planHistoryTopic(client, layout.history)
    topics.push(await declareTopic(client, history, 'history'))
    const group = { name: layout.name, configs: groupSettingsOf(layout) }
    return { topics, group, features: { 'share.version': 2 } }
  })
}

async function declareTopic(
  client: ClusterClient,
  plan: TopicPlan,
  usedFor: DeclaredTopic['usedFor'],
): Promise<DeclaredTopic> {
  const { name, partitions, replicationFactor = null } = plan
  const exists = (await client.metadata([name])).topics[0]?.errorCode === 0
  const fitted = exists ? null : await fitToPolicy(client, plan).catch(nullIfDenied)
  const { configs } = fitted ?? plan
  const refused = Object.entries(plan.configs).filter(([key, value]) => configs[key] !== value)
  return {
    name,
    usedFor,
    partitions,
    replicationFactor,
    configs,
    refused: Object.fromEntries(refused),
    status: exists ? 'exists' : fitted === null ? 'unchecked' : 'accepted',
  }
}

/** A user who asks another team to create the topics has no permissions on them yet. */
function nullIfDenied(error: unknown): null {
  if (error instanceof KafkaError && error.errorCode === errorCodes.TOPIC_AUTHORIZATION_FAILED)
    return null
  throw error
}
