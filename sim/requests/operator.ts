/** The well-behaved clients: they prepare the cluster, take back its settings, and must be served. */
import type { TopicPartition } from '#foundation/base'
import type { Message } from '#kafka/codec'
import {
  configResourceTypes,
  coordinatorPartition,
  coordinatorTopics,
  emptyImage,
  OFFSETS_TOPIC,
  TRANSACTIONS_TOPIC,
} from '#kafka/metadata'
import type { ConfigResource } from '#kafka/metadata'
import * as kafka from '#kafka/protocol'
import { buildBatch } from '#kafka/records'
import { createTopic, expectOneOf, readCommitted } from '../cluster/transactions/requests.ts'
import { Router } from '../cluster/transactions/router.ts'
import { clientOf } from '../cluster/workload.ts'
import { Violation } from '../violation.ts'
import { BYSTANDER, DEAD_LETTERS, SHARE_GROUP, TOPICS } from './scene.ts'
import type { Scene } from './scene.ts'

const [SET, DELETE] = [0, 1]
const UNCLEAN = 1
const { BROKER, GROUP } = configResourceTypes
/** The id of the ordinary clients' group and transaction, and the name of their new topic. */
const ORDINARY = 'ordinary'
/** With these settings, no default of the brokers deletes a record. */
const FOR_EVER = { 'cleanup.policy': 'delete', 'retention.ms': '-1', 'retention.bytes': '-1' }
const QUEUE_SETTINGS = {
  'share.auto.offset.reset': 'earliest',
  'errors.deadletterqueue.topic.name': DEAD_LETTERS,
}

export class Operator {
  readonly #scene: Scene
  readonly #router: Router
  /** The settings before the first request. */
  #original = emptyImage.configs

  constructor(scene: Scene) {
    this.#scene = scene
    const process = scene.world.machine('operator').process('operator')
    this.#router = new Router(clientOf(process), scene.nodeIds)
  }

  sleep(delayMs: number): Promise<void> {
    return this.#router.client.sleep(delayMs)
  }

  async setUp(): Promise<void> {
    await createTopic(this.#router, BYSTANDER, 1, FOR_EVER)
    await this.#produce(BYSTANDER, 'before')
    await this.#createTopics()
    await this.#alter({ type: GROUP, name: SHARE_GROUP }, Object.entries(QUEUE_SETTINGS))
    this.#original = this.#scene.image.configs
  }

  /**
   * Takes back the quotas, settings and brokers that the requests have added, and brings back the
   * topics that they have deleted. All of that may rightly keep a client from its work.
   */
  async tidyUp(): Promise<void> {
    const { image, nodeIds } = this.#scene
    const entries = Array.from(image.clientQuotas, ({ entity, values }) => ({
      entity,
      ops: Array.from(values.keys(), (key) => ({ key, value: 0, remove: true })),
    }))
    await this.#tell(kafka.AlterClientQuotasRequest, kafka.AlterClientQuotasResponse, {
      entries,
      validateOnly: false,
    })
    for (const { resource, values } of [
      ...image.configs.resources(),
      ...this.#original.resources(),
    ]) {
      const original = this.#original.of(resource.type, resource.name)
      if (original === image.configs.of(resource.type, resource.name)) continue
      const settings = Array.from(values.keys(), (key) => [key, original.get(key) ?? null] as const)
      // With eligible leader replicas, this one cannot be deleted. That would refuse the others too.
      const minIsr = settings.filter(([key]) => key === 'min.insync.replicas')
      const others = settings.filter((setting) => !minIsr.includes(setting))
      for (const some of [others, minIsr]) if (some.length > 0) await this.#alter(resource, some)
    }
    for (const brokerId of image.cluster.brokers.keys()) {
      if (nodeIds.includes(brokerId)) continue
      await this.#tell(kafka.UnregisterBrokerRequest, kafka.UnregisterBrokerResponse, { brokerId })
    }
    await this.#replaceStrangers()
    await this.#createTopics()
  }

  /** Throws {@link Violation} unless old records are there, and new clients can do their work. */
  async checkService(): Promise<void> {
    const router = this.#router
    await createTopic(router, ORDINARY, 1, {})
    await this.#produce(ORDINARY, 'after')
    await this.#commit(ORDINARY)
    const { errorCode } = await router.send({
      to: this.#shardIn(TRANSACTIONS_TOPIC),
      api: [kafka.InitProducerIdRequest, kafka.InitProducerIdResponse],
      version: 4,
      request: { transactionalId: ORDINARY, transactionTimeoutMs: 10_000 },
      pick: (answer) => answer,
    })
    expectOneOf('InitProducerId', errorCode)
    for (const [topic, value] of Object.entries({ [BYSTANDER]: 'before', [ORDINARY]: 'after' })) {
      const { values } = await readCommitted(router, { topic, partition: 0 })
      if (!values.includes(value)) throw new Violation('service', `${topic} has lost its record`)
    }
  }

  /**
   * A broker that exists only in the requests gets replicas of new topics like any other. Once it is
   * gone, their partitions rightly lack a leader or enough replicas in sync: the controller cannot
   * know that it had no records. So this moves them to the nodes. It accepts a loss only where no
   * node is known to have all records; elsewhere the controller must find a leader by itself.
   */
  async #replaceStrangers(): Promise<void> {
    const { image, nodeIds } = this.#scene
    const isNode = (id: number): boolean => nodeIds.includes(id)
    for (const { name, partitions } of image.topics) {
      const moved = partitions.filter(({ replicas }) => !replicas.every(isNode))
      if (moved.length === 0) continue
      const targets = moved.map(({ index }) => ({ partitionIndex: index, replicas: nodeIds }))
      await this.#tell(
        kafka.AlterPartitionReassignmentsRequest,
        kafka.AlterPartitionReassignmentsResponse,
        { topics: [{ name, partitions: targets }] },
      )
      const lost = moved.filter(
        ({ isr, elr, lastKnownElr }) => ![...isr, ...elr, ...lastKnownElr].some(isNode),
      )
      if (lost.length === 0) continue
      await this.#tell(kafka.ElectLeadersRequest, kafka.ElectLeadersResponse, {
        electionType: UNCLEAN,
        topicPartitions: [{ topic: name, partitions: lost.map(({ index }) => index) }],
      })
    }
  }

  async #createTopics(): Promise<void> {
    const router = this.#router
    for (const name of TOPICS) await createTopic(router, name, 2, {})
    await createTopic(router, DEAD_LETTERS, 1, { 'errors.deadletterqueue.group.enable': 'true' })
    for (const { keyType } of Object.values(coordinatorTopics)) {
      await this.#tell(kafka.FindCoordinatorRequest, kafka.FindCoordinatorResponse, {
        keyType,
        coordinatorKeys: [`${SHARE_GROUP}:${this.#scene.topicId()}:0`],
      })
    }
  }

  /** A request may have created the internal topic anew, with any number of partitions. */
  #shardIn(topic: string): TopicPartition {
    const count = this.#scene.image.topics.byName(topic)?.partitions.length ?? 1
    return { topic, partition: coordinatorPartition(ORDINARY, count) }
  }

  /** Null deletes a setting. */
  #alter(
    { type: resourceType, name: resourceName }: ConfigResource,
    settings: ReadonlyArray<readonly [string, string | null]>,
  ): Promise<void> {
    const configs = settings.map(([name, value]) => ({
      name,
      value,
      configOperation: value === null ? DELETE : SET,
    }))
    return this.#tell(
      kafka.IncrementalAlterConfigsRequest,
      kafka.IncrementalAlterConfigsResponse,
      { resources: [{ resourceType, resourceName, configs }], validateOnly: false },
      resourceType === BROKER && resourceName !== '' ? Number(resourceName) : undefined,
    )
  }

  /** Sends a request once. If its failure matters, a later step fails. */
  async #tell<Q>(
    request: Message<unknown, Q>,
    response: Message<unknown, never>,
    draft: NoInfer<Q>,
    nodeId = this.#scene.node.nodeId,
  ): Promise<void> {
    await this.#router.client.send(nodeId, request, response, draft)
  }

  async #produce(name: string, value: string): Promise<void> {
    const timestampMs = this.#router.client.process.io.clock.wallMs()
    const records = buildBatch([{ key: null, value: Buffer.from(value) }], { timestampMs })
    const topicData = [{ name, partitionData: [{ index: 0, records }] }]
    const { errorCode } = await this.#router.send({
      to: { topic: name, partition: 0 },
      api: [kafka.ProduceRequest, kafka.ProduceResponse],
      version: 9,
      request: { acks: -1, timeoutMs: 5_000, topicData },
      pick: ({ responses }) => responses[0]?.partitionResponses[0],
    })
    expectOneOf('Produce', errorCode)
  }

  async #commit(name: string): Promise<void> {
    const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: null }]
    const { errorCode } = await this.#router.send({
      to: this.#shardIn(OFFSETS_TOPIC),
      api: [kafka.OffsetCommitRequest, kafka.OffsetCommitResponse],
      version: 8,
      request: { groupId: ORDINARY, memberId: '', topics: [{ name, partitions }] },
      pick: ({ topics }) => topics[0]?.partitions[0],
    })
    expectOneOf('OffsetCommit', errorCode)
  }
}
