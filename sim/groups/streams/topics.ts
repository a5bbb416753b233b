/** The streams group's topics: what an administrator does to them, and the check of those that brokers create. */
import * as kafka from '#kafka/protocol'
import { Violation } from '../../violation.ts'
import { addPartition, addTopic } from '../admin.ts'
import type { StreamsPlan } from '../profile.ts'
import { WORDS } from '../scene.ts'
import type { Caller } from '../scene.ts'
import { internalTopicsOf, TOTALS } from './topology.ts'

const TOPIC_RESOURCE = 2

/** Resolves when the faults have ended, and the source topic has its last size. */
export async function changeTopics(admin: Caller, plan: StreamsPlan): Promise<void> {
  const { scene, prng } = admin
  for (await admin.pause(1_000, 8_000); !scene.isCalm; await admin.pause(1_000, 8_000)) {
    if (!scene.topics.has(WORDS)) await addTopic(admin, WORDS, plan.partitions)
    else if (prng.chance(0.2)) await deleteChangelog(admin)
    else if (plan.repartitions > 0) await addPartition(admin, WORDS)
  }
  if (!scene.topics.has(WORDS)) await addTopic(admin, WORDS, plan.partitions)
}

/** Null if a node knows all internal topics. Throws Violation if one is not as the topology says. */
export async function whatTopicsMiss(caller: Caller, plan: StreamsPlan): Promise<string | null> {
  const nodeId = anyNode(caller)
  for (const { name, partitionCount, policy } of internalTopicsOf(plan)) {
    const listed = await caller.client.send(nodeId, kafka.MetadataRequest, kafka.MetadataResponse, {
      topics: [{ name }],
      allowAutoTopicCreation: false,
    })
    const resource = { resourceType: TOPIC_RESOURCE, resourceName: name }
    const described = await caller.client.send(
      nodeId,
      kafka.DescribeConfigsRequest,
      kafka.DescribeConfigsResponse,
      { resources: [{ ...resource, configurationKeys: ['cleanup.policy'] }] },
    )
    const topic = listed.kind === 'answer' ? listed.answer.topics[0] : undefined
    const setting =
      described.kind === 'answer' ? described.answer.results[0]?.configs[0] : undefined
    if (topic?.errorCode !== 0 || setting === undefined) return `${name} is missing`
    if (topic.partitions.length === partitionCount && setting.value === policy) continue
    const found = `${topic.partitions.length} partitions and the policy ${setting.value}`
    throw new Violation('internal topics', `${name} has ${found}`)
  }
  return null
}

/** The brokers must create it again. */
async function deleteChangelog(admin: Caller): Promise<void> {
  admin.note(`deletes ${TOTALS}`)
  const reply = await admin.client.send(
    anyNode(admin),
    kafka.DeleteTopicsRequest,
    kafka.DeleteTopicsResponse,
    { topicNames: [TOTALS], timeoutMs: 4_000 },
    { version: 5 },
  )
  if (reply.kind !== 'answer' || reply.answer.responses[0]?.errorCode !== 0) return
  admin.scene.count('deleted changelogs')
}

function anyNode({ prng, scene }: Caller): number {
  return prng.pick(scene.profile.nodes).id
}
