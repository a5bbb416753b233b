/**
 * Manages the restored topic in the running cluster: describes the topic, creates it with the
 * restore mark, and removes the mark at the end.
 */
import { formatRestoreMark, RESTORE_KEY, restoreMarkOf } from '#kafka/metadata'
import type { RestoreMark } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { checkError, KafkaError } from '#client'
import type { ClusterClient } from '#client'
import {
  alterTopicConfigs,
  createTopics,
  deleteTopics,
  describeTopicConfigs,
  describeTopics,
} from '#client/admin'
import type { ConfigChange } from '#client/admin'
import { TopicRestoreError } from './error.ts'
import type { TopicPlan } from './plan.ts'
import { withRestoreRetries } from './retries.ts'
import { canRestore } from './step-pipe.ts'

export interface Target {
  readonly topicId: string
  readonly replicationFactor: number
  /** With those that it inherits. */
  readonly settings: ReadonlyMap<string, string | null>
  /** Null unless it is being restored. */
  readonly mark: RestoreMark | null
}

/** Any broker may come to lead a partition, so each must be able to. */
export function checkBrokers(client: ClusterClient, topic: string): Promise<void> {
  return withRestoreRetries(client, async () => {
    for (const { nodeId } of (await client.metadata([])).brokers) {
      if (await canRestore(await client.node(nodeId))) continue
      const why = `broker ${nodeId} runs Apache Kafka, which cannot append records at their old offsets`
      throw new TopicRestoreError('UNSUPPORTED_CLUSTER', topic, why)
    }
  })
}

/** Null if there is no such topic. */
export function describeTarget(client: ClusterClient, name: string): Promise<Target | null> {
  return withRestoreRetries(client, async () => {
    try {
      const [topic] = await describeTopics(client, [name])
      const rows = (await describeTopicConfigs(client, [name], null)).get(name) ?? []
      if (topic === undefined) return null
      return targetOf(topic.topicId, topic.partitions[0]?.replicas.length ?? 0, rows)
    } catch (error) {
      const { UNKNOWN_TOPIC_OR_PARTITION } = errorCodes
      if (error instanceof KafkaError && error.errorCode === UNKNOWN_TOPIC_OR_PARTITION) return null
      throw error
    }
  })
}

/**
 * Creates the marked topic, with fewer replicas if the cluster has fewer brokers. If the name is
 * taken, by another restore or by a try whose answer was lost, it returns that topic.
 */
export function create(
  client: ClusterClient,
  name: string,
  plan: TopicPlan,
  validateOnly: boolean,
): Promise<Target> {
  const configs = [...plan.configs, [RESTORE_KEY, formatRestoreMark(plan.mark)] as const]
  return withRestoreRetries(client, async () => {
    for (let replicationFactor = plan.replicationFactor; ; replicationFactor--) {
      const topic = { name, partitions: plan.partitions.length, replicationFactor, configs }
      const [created] = await createTopics(client, [topic], { validateOnly })
      const { errorCode = errorCodes.UNKNOWN_SERVER_ERROR, errorMessage } = created ?? {}
      if (errorCode === errorCodes.INVALID_REPLICATION_FACTOR && replicationFactor > 1) continue
      if (errorCode === errorCodes.INVALID_CONFIG && errorMessage?.includes(RESTORE_KEY)) {
        const why = `the active controller runs Apache Kafka, which does not know the setting ${RESTORE_KEY}`
        throw new TopicRestoreError('UNSUPPORTED_CLUSTER', plan.mark.topic, why)
      }
      if (errorCode === errorCodes.TOPIC_ALREADY_EXISTS) {
        const existing = await describeTarget(client, name)
        if (existing !== null) return existing
        // The broker has not heard of it yet.
        checkError(errorCodes.UNKNOWN_TOPIC_OR_PARTITION, `describe topic '${name}'`)
      }
      checkError(errorCode, `create topic '${name}'`, errorMessage)
      checkError(created?.topicConfigErrorCode ?? 0, `describe the settings of topic '${name}'`)
      return targetOf(created?.topicId ?? '', replicationFactor, created?.configs ?? [])
    }
  })
}

/** Deletes a topic that an earlier run has left unfinished. It may be gone already. */
export function discard(client: ClusterClient, name: string, { topicId }: Target): Promise<void> {
  return withRestoreRetries(client, async () => {
    const [deleted] = await deleteTopics(client, [{ topicId }])
    const { errorCode = errorCodes.UNKNOWN_SERVER_ERROR, errorMessage } = deleted ?? {}
    if (errorCode === errorCodes.UNKNOWN_TOPIC_ID) return
    checkError(errorCode, `delete the unfinished topic '${name}'`, errorMessage)
  })
}

/** Removes the marks and makes the other changes in one request, and waits until the topics are served. */
export function handOver(
  client: ClusterClient,
  names: readonly string[],
  changes: readonly ConfigChange[],
): Promise<void> {
  return withRestoreRetries(client, async () => {
    const all = [...changes, { name: RESTORE_KEY, value: null }]
    const targets = names.map((name) => ({ kind: 'topic', name }) as const)
    await alterTopicConfigs(
      client,
      targets.map((target) => ({ target, changes: all })),
    )
    for (const name of names) await client.topic(name)
  })
}

function targetOf(
  topicId: string,
  replicationFactor: number,
  rows: ReadonlyArray<{ readonly name: string; readonly value: string | null }>,
): Target {
  const settings = new Map(rows.map(({ name, value }) => [name, value]))
  const mark = restoreMarkOf(new Map([[RESTORE_KEY, settings.get(RESTORE_KEY) ?? '']]))
  return { topicId, replicationFactor, settings, mark }
}
