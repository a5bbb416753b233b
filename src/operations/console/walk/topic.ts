/**
 * Manages the topic `highwater-walk`, in which the console traces a record (`walk.ts`). The topic
 * is separate, so that its settings affect no user's data.
 */
import { Backoff, KafkaError } from '#client'
import { alterConfigs, createTopic } from '#client/admin'
import type { TopicFacts } from '#operations/doctor'
import type { PartitionReplicas, WalkSettings } from '../contract/index.ts'
import { topicFacts } from '../core/cluster.ts'
import type { Context } from '../core/endpoint.ts'
import { readPartitions } from '../views/replicas.ts'

export const WALK_TOPIC = 'highwater-walk'
const REPLICAS_MAX = 3
const RETRY_TIMEOUT_MS = 10_000

async function findTopic({ client }: Context): Promise<TopicFacts | null> {
  try {
    return await topicFacts(client, WALK_TOPIC)
  } catch (error) {
    if (error instanceof KafkaError && error.code === 'UNKNOWN_TOPIC_OR_PARTITION') return null
    throw error
  }
}

/** The walk's partition now. If the topic does not exist, the partition as it will be created. */
export async function walkPartition(context: Context): Promise<PartitionReplicas> {
  const facts = await findTopic(context)
  const [found] = facts ? await readPartitions(context, WALK_TOPIC, facts.partitions) : []
  if (found !== undefined) return found
  const { brokers, down } = await context.cluster.nodes.get()
  // Another node leads if one is up: then the user can kill the leader and keep this page.
  const rank = (id: number): number =>
    down.has(id) ? 2 : Number(id === context.cluster.setup.session.nodeId)
  const chosen = brokers.toSorted((a, b) => rank(a.id) - rank(b.id)).slice(0, REPLICAS_MAX)
  return {
    partition: 0,
    logStart: 0,
    highWatermark: 0,
    onNoDisk: 0,
    replicas: chosen.map(({ id, rack }, index) => {
      const state = down.has(id) ? 'down' : index === 0 ? 'leader' : 'in sync'
      return { node: id, rack, state, logEnd: 0, durableEnd: 0 }
    }),
  }
}

/** Creates and configures the topic as needed, and waits until its replicas use the settings. */
export async function prepareTopic(context: Context, settings: WalkSettings): Promise<void> {
  const { client, cluster } = context
  cluster.nodes.forget()
  const facts = await findTopic(context)
  if (facts === null) {
    const { replicas } = await walkPartition(context)
    await createTopic(client, { name: WALK_TOPIC, assignments: [replicas.map(({ node }) => node)] })
  }
  // Unchanged settings are left alone: a change needs a controller, and the user may have killed most nodes.
  const changes = [
    {
      name: 'min.insync.replicas',
      value: String(settings.minInSync),
      old: facts?.minInsyncReplicas,
    },
    {
      name: 'flush.before.ack',
      value: String(settings.flushBeforeAck),
      old: facts?.flushBeforeAck,
    },
    { name: 'flush.ms', value: settings.flushMs?.toString() ?? null, old: facts?.flushMs },
  ].filter(({ value, old }) => value !== (old?.origin === 'topic' ? old.value : null))
  if (changes.length > 0)
    await alterConfigs(client, { kind: 'topic', name: WALK_TOPIC }, changes, false)
  const backoff = new Backoff(client, RETRY_TIMEOUT_MS)
  while (!(await isInForce(context, settings))) {
    if (await backoff.wait()) continue
    throw new Error(
      `Cannot send a record: ${WALK_TOPIC} has no leader whose HTTP port answers this node`,
    )
  }
}

async function isInForce(context: Context, settings: WalkSettings): Promise<boolean> {
  const { replicas } = await walkPartition(context)
  const { second } = await context.cluster.readReplicas(context.client, [WALK_TOPIC])
  const reports = second
    .filter(({ nodeId }) => replicas.some(({ node }) => node === nodeId))
    .map((node) => node.replicas.find(({ partition }) => partition === 0))
  const minIsr = Math.min(settings.minInSync, replicas.length)
  return (
    reports.every((it) => it?.flushBeforeAck === settings.flushBeforeAck) &&
    reports.some((it) => it?.leader?.minIsr === minIsr)
  )
}
