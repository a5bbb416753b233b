/** A group coordinator and a share coordinator on fake logs, with metadata that a test changes. */
import { randomUuid } from '#foundation/base'
import type { Uuid } from '#foundation/base'
import type { DraftRecord } from '#kafka/coordinator-records'
import type { SharePartitionKey } from '#kafka/coordinator-records/share-state'
import {
  applyRecords,
  BrokerSettings,
  configResourceTypes,
  emptyImage,
  metadataRecord,
  SHARE_STATE_TOPIC,
  SHARE_VERSION,
} from '#kafka/metadata'
import type { MetadataRecord } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { readBatchHeader, readRecords } from '#kafka/records'
import {
  FakeClock,
  FakeLog,
  fakeTelemetry,
  NO_HISTORIES,
  settle,
} from '../../runtime/fakes.fixture.ts'
import type { LogLine } from '../../runtime/fakes.fixture.ts'
import { shareCoordinator, shareStateConfig, shareStateRequests } from '../../share-state/index.ts'
import type { ShareStateRpcs, StateRequest, StateResult } from '../../share-state/index.ts'
import { groupConfig } from '../config.ts'
import { context } from '../coordinator.fixture.ts'
import { groupCoordinator } from '../machine.ts'
import { groupRequests } from '../requests.ts'
import { ShareGroups } from './stored.ts'

export const CALLER = context(1)

export class ShareBench {
  readonly clock = new FakeClock()
  readonly log = new FakeLog()
  readonly lines: LogLine[] = []
  readonly cluster
  readonly groups
  readonly states: ShareStateRpcs
  /** The end of every partition. */
  endOffset = 100
  /** Where the first leader epoch of every partition ends; null while no leader tells. */
  epochEnd: number | null = Infinity
  /** What becomes of a call to the share coordinator. It fails either before or after it counts. */
  fate: (request: string) => 'served' | 'lost' | 'unanswered' | Promise<'served'> = () => 'served'
  /** What each member was told last. */
  readonly members = new Map<string, { epoch: number; partitions: string[] }>()
  readonly #shares
  #topicCount = 0

  constructor(settings: Readonly<Record<string, string>> = {}) {
    const broker = new BrokerSettings(new Map(Object.entries(settings)))
    this.cluster = { image: emptyImage, settings: broker }
    const options = {
      clock: this.clock,
      telemetry: fakeTelemetry(this.lines),
      commitTimeoutMs: 5_000,
      codec: 'uncompressed',
      partitionCount: () => 1,
      histories: { ...NO_HISTORIES, endOf: () => Promise.resolve(this.epochEnd) },
      topics: () => this.cluster.image.topics,
    } as const
    const config = shareStateConfig(broker)
    this.#shares = shareCoordinator({
      ...options,
      config,
      deadLetters: { deliveriesMaxOf: () => null, remind() {} },
      openLog: () => new FakeLog(),
    })
    this.#shares.onElected(0, 1)
    this.states = {
      initialize: this.#caller('initialize', shareStateRequests.initialize),
      read: this.#caller('read', shareStateRequests.read),
      write: this.#caller('write', shareStateRequests.write),
      summary: this.#caller('summary', shareStateRequests.summary),
      delete: this.#caller('delete', shareStateRequests.delete),
    }
    this.groups = groupCoordinator({
      ...options,
      entropy: { randomBytes: (size) => Buffer.alloc(size), random: () => 0 },
      config: groupConfig(this.cluster),
      openLog: () => this.log,
      shareStates: () => this.states,
      endOffsetOf: () => Promise.resolve(this.endOffset),
    })
    this.setLevel(1)
    this.grow(SHARE_STATE_TOPIC, 1)
    this.groups.onElected(0, 1)
  }

  #caller<Call extends SharePartitionKey, Result extends StateResult>(
    name: string,
    request: StateRequest<Call, Result>,
  ) {
    return async (call: Call, isWanted?: () => boolean): Promise<Result> => {
      const fate = await this.fate(name)
      if (isWanted?.() === false) return request.refuse(errorCodes.NOT_COORDINATOR)
      const result = fate === 'lost' ? null : await this.#shares.submit(request, call)
      const failure = request.refuse(errorCodes.COORDINATOR_NOT_AVAILABLE)
      return fate === 'served' && result !== null ? result : failure
    }
  }

  #change(...records: MetadataRecord[]): void {
    this.cluster.image = applyRecords(this.cluster.image, records)
  }

  setLevel(featureLevel: number): void {
    this.#change(metadataRecord('featureLevel', { name: SHARE_VERSION, featureLevel }))
  }

  configure(name: string, value: string): void {
    const resource = { resourceType: configResourceTypes.GROUP, resourceName: 'g' }
    this.#change(metadataRecord('config', { ...resource, name, value }))
  }

  /** Creates the topic if it is missing, and gives it this many partitions. */
  grow(name: string, count: number): void {
    const known = this.cluster.image.topics.byName(name)
    const topicId = known?.id ?? randomUuid((size) => Buffer.alloc(size, ++this.#topicCount))
    if (known === undefined) this.#change(metadataRecord('topic', { name, topicId }))
    const replicas = { replicas: [1], isr: [1], removingReplicas: [], addingReplicas: [] }
    const leader = { leader: 1, leaderEpoch: 0, partitionEpoch: 0 }
    for (let partitionId = known?.partitions.length ?? 0; partitionId < count; partitionId++) {
      this.#change(metadataRecord('partition', { topicId, partitionId, ...replicas, ...leader }))
    }
  }

  deleteTopic(name: string): void {
    const topic = this.cluster.image.topics.byName(name)
    if (topic === undefined) return
    this.#change(metadataRecord('removeTopic', { topicId: topic.id }))
    for (const coordinator of [this.groups, this.#shares]) coordinator.onTopicsDeleted([topic])
  }

  idOf(topic: string): Uuid {
    return this.cluster.image.topics.byName(topic)?.id ?? ''
  }

  keyOf(topic: string, partition: number): SharePartitionKey {
    return { groupId: 'g', topicId: this.idOf(topic), partition }
  }

  /** A new coordinator replays the log. */
  async failOver(): Promise<void> {
    this.groups.onElected(0, ++this.log.currentEpoch)
    await settle()
  }

  /** Sends a heartbeat as a client would, and lets the work that it starts come to its end. */
  async beat(memberId: string, topics: string[] | null = null, epoch?: number) {
    const memberEpoch = epoch ?? this.members.get(memberId)?.epoch ?? 0
    const call = { groupId: 'g', memberId, memberEpoch, rackId: null, subscribedTopicNames: topics }
    const answer = await this.groups.submit(groupRequests.shareGroupHeartbeat, call, CALLER)
    if (answer.errorCode === 0) {
      const told = answer.assignment?.topicPartitions.flatMap(({ topicId, partitions }) =>
        partitions.map((one) => `${this.cluster.image.topics.byId(topicId)?.name}${one}`),
      )
      const partitions = told?.sort() ?? this.members.get(memberId)?.partitions ?? []
      if (memberEpoch === -1) this.members.delete(memberId)
      else this.members.set(memberId, { epoch: answer.memberEpoch, partitions })
    }
    await settle()
    this.groups.checkInvariants()
    return answer
  }

  /** Returns the member's partitions after its second heartbeat, such as `t0 t1`. */
  async join(memberId: string, ...topics: string[]): Promise<string> {
    await this.beat(memberId, topics, 0)
    return this.partitionsOf(memberId)
  }

  async partitionsOf(memberId: string): Promise<string> {
    await this.beat(memberId)
    return this.members.get(memberId)?.partitions.join(' ') ?? ''
  }

  alter(topicName: string, offsets: Readonly<Record<number, number>>) {
    const partitions = Object.entries(offsets).map(([index, startOffset]) => {
      return { partitionIndex: Number(index), startOffset }
    })
    const call = { groupId: 'g', topics: [{ topicName, partitions }] }
    return this.groups.submit(groupRequests.alterShareGroupOffsets, call, CALLER)
  }

  deleteOffsets(...names: string[]) {
    const call = { groupId: 'g', topics: names.map((topicName) => ({ topicName })) }
    return this.groups.submit(groupRequests.deleteShareGroupOffsets, call, CALLER)
  }

  async deleteGroup(): Promise<number | undefined> {
    const answer = await this.groups.submit(
      groupRequests.deleteGroups,
      { groupsNames: ['g'] },
      CALLER,
    )
    return answer.results[0]?.errorCode
  }

  /** The start offsets that the share coordinator has, by names such as `t0`. */
  starts(): Record<string, number> {
    const stored = [...(this.#shares.states()[0]?.stored.values() ?? [])]
    return Object.fromEntries(
      stored.map(({ key, value }) => [
        `${this.cluster.image.topics.byId(key.topicId)?.name}${key.partition}`,
        value.startOffset,
      ]),
    )
  }

  get group() {
    return this.groups.states()[0]?.of(ShareGroups).groups.get('g')
  }

  records(): DraftRecord[] {
    return this.log.batches
      .flatMap((batch) => readRecords(batch, readBatchHeader(batch, 0)))
      .map(({ key, value }) => ({ key: key ?? Buffer.alloc(0), value }))
  }
}
