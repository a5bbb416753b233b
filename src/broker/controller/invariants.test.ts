/**
 * Random sequences of decisions must keep every partition safe, by the rules of `invariants.ts` and
 * the stricter ones here. And whatever the controller inherits or is asked, no assertion may fail.
 */
import * as fc from 'fast-check'
import { describe, expect, it } from 'vitest'
import { present } from '#foundation/base'
import {
  applyRecords,
  configResourceTypes,
  ImageEditor,
  isDirectoryOnline,
  metadataRecord,
} from '#kafka/metadata'
import type {
  MetadataImage,
  MetadataRecord,
  PartitionImage,
  RecordValue,
  TopicImage,
} from '#kafka/metadata'
import { byDepth } from '../../../test/harness/depth.ts'
import { assignReplicasToDirs } from './brokers/assign-directories.ts'
import { fence, fenceTogether } from './brokers/fencing.ts'
import { heartbeat } from './brokers/heartbeat.ts'
import { registerBroker, unregisterBroker } from './brokers/register-broker.ts'
import { incrementalAlterConfigs } from './cluster/configs.ts'
import type { ControllerContext } from './decision.ts'
import {
  brokerRecord,
  CLUSTER_ID,
  clusterOf,
  contextOf,
  directoryOf,
  withElr,
} from './images.fixture.ts'
import { assignmentProblem, checkBatch, checkImage, presenceProblem } from './invariants.ts'
import { alterPartition } from './partitions/alter-partition.ts'
import {
  electLeaders,
  electPreferredLeaders,
  electUncleanLeaders,
} from './partitions/elect-leaders.ts'
import { isReassigning } from './partitions/reassignment-progress.ts'
import { alterPartitionReassignments } from './partitions/reassignments.ts'
import { ReplicaRemovals } from './partitions/replica-removals.ts'
import { createTopics } from './topics/create-topics.ts'

const BROKERS = 5
/** Never unregistered, so that no broker is ever alone. */
const FIXED = 2

/** A broker starts with the first directory, and later registers with both. */
const directoriesOf = (brokerId: number): string[] => [
  directoryOf(brokerId),
  directoryOf(20 + brokerId),
]

/** Numbers that a step makes its choices from. */
interface Choices {
  readonly step: number
  readonly a: number
  readonly b: number
  readonly c: number
}

class World {
  image: MetadataImage
  readonly hasElr: boolean
  readonly allowsUnclean: boolean
  #context: ControllerContext
  #nextOffset = 1000
  #incarnation = 0

  constructor(withEligible: boolean, allowsUnclean: boolean, seed: number) {
    const cluster = clusterOf(BROKERS)
    this.image = withEligible ? withElr(cluster) : cluster
    this.hasElr = withEligible
    this.allowsUnclean = allowsUnclean
    const config = {
      'min.insync.replicas': '2',
      'unclean.leader.election.enable': String(allowsUnclean),
    }
    this.#context = contextOf(config, seed)
  }

  get context(): ControllerContext {
    return { ...this.#context, nextOffset: this.#nextOffset }
  }

  newIncarnation(): string {
    this.#incarnation += 1
    return directoryOf(110 + (this.#incarnation % 140))
  }

  take(records: readonly MetadataRecord[], check = checkBatch): void {
    const editor = new ImageEditor(this.image)
    for (const record of records) editor.apply(record)
    const delta = editor.finish(this.image.provenance)
    check(records, delta)
    this.image = delta.image
    this.#nextOffset += records.length + 1
  }

  partition(choice: number): { topic: TopicImage; partition: PartitionImage } | null {
    const all = [...this.image.topics].flatMap((topic) => {
      return topic.partitions.map((partition) => ({ topic, partition }))
    })
    return all[choice % Math.max(all.length, 1)] ?? null
  }
}

type Step = (world: World, choices: Choices) => readonly MetadataRecord[]

const brokerOf = (choice: number): number => 1 + (choice % BROKERS)

/** Broker ids in an order that the choice says, at least one. */
function someBrokers(choice: number, count: number): number[] {
  const ids = Array.from({ length: BROKERS }, (_, i) => brokerOf(i * (1 + (choice % 4)) + choice))
  return [...new Set(ids)].slice(0, Math.max(1, count))
}

const create: Step = ({ image, context }, { a, b }) => {
  const brokerIds = someBrokers(a, 1 + (b % 4))
  const topic = {
    name: `t${image.topics.size}`,
    numPartitions: -1,
    replicationFactor: -1,
    assignments: [{ partitionIndex: 0, brokerIds }],
    configs: [],
  }
  const request = { topics: [topic], timeoutMs: 0, validateOnly: false }
  return createTopics(image, request, context).records
}

const register: Step = (world, { a, b, c }) => {
  const { image, context } = world
  const brokerId = brokerOf(a)
  // At times the same process registers again, after one of its directories has failed.
  const same = c % 3 === 0 ? image.cluster.broker(brokerId) : undefined
  const request = {
    brokerId,
    clusterId: CLUSTER_ID,
    incarnationId: same?.incarnationId ?? world.newIncarnation(),
    listeners: [],
    features: [
      { name: 'metadata.version', minSupportedVersion: 7, maxSupportedVersion: 30 },
      { name: 'eligible.leader.replicas.version', minSupportedVersion: 0, maxSupportedVersion: 1 },
    ],
    rack: null,
    isMigratingZkBroker: false,
    logDirs: same?.directories.slice(-1) ?? directoriesOf(brokerId),
    previousBrokerEpoch: b % 2 === 0 ? (image.cluster.broker(brokerId)?.epoch ?? -1) : -1,
  }
  return registerBroker(image, request, context, () => false).records
}

const beat: Step = ({ image, context }, { a, b, c }) => {
  const brokerId = brokerOf(a)
  const online = image.cluster.broker(brokerId)?.directories ?? []
  const request = {
    brokerId,
    brokerEpoch: image.cluster.broker(brokerId)?.epoch ?? -1,
    currentMetadataOffset: b % 7 === 0 ? -1 : 1_000_000,
    wantFence: b % 5 === 0,
    wantShutDown: b % 3 === 0,
    // Never the last one: a broker without directories stops.
    offlineLogDirs: online.length > 1 && c % 5 === 0 ? online.slice(0, 1) : [],
    cordonedLogDirs: null,
  }
  const sessions = {
    isInSession: () => false,
    shutdownOffset: () => (c % 2 === 0 ? null : 10),
    lowestActiveOffset: () => c % 20,
  }
  return heartbeat(image, request, context, sessions, 0).records
}

const drop: Step = ({ image, context }, { a }) => {
  const broker = image.cluster.broker(brokerOf(a))
  return broker === undefined || broker.fenced ? [] : [...fence(image, context.broker, broker)]
}

const dropTogether: Step = ({ image, context }, { a, b }) => {
  const ids = someBrokers(a, 1 + (b % BROKERS))
  const brokers = ids.flatMap((id) => image.cluster.broker(id) ?? [])
  const alive = brokers.filter(({ fenced }) => !fenced)
  const returned = new Map(ids.slice(a % 3).map((id) => [id, directoriesOf(id).slice(a % 2)]))
  return [...fenceTogether(image, context.broker, alive, returned)]
}

const forget: Step = ({ image, context }, { a }) => {
  const brokerId = FIXED + 1 + (a % (BROKERS - FIXED))
  return unregisterBroker(image, { brokerId }, context).records
}

/** A leader asks for a random ISR, as it may when it knows too little. */
const alter: Step = (world, { a, b, c }) => {
  const { image, context } = world
  const chosen = world.partition(a)
  if (chosen === null) return []
  const { topic, partition } = chosen
  const members = partition.replicas.filter((id, i) => {
    // A replica in a failed directory does not fetch.
    const mayJoin = isDirectoryOnline(image.cluster, partition, id) && ((b >> i) & 1) === 1
    return id === partition.leader || mayJoin
  })
  const asked = {
    partitionIndex: partition.index,
    leaderEpoch: partition.leaderEpoch,
    newIsr: [],
    newIsrWithEpochs: members.map((brokerId) => {
      return { brokerId, brokerEpoch: image.cluster.broker(brokerId)?.epoch ?? -1 }
    }),
    leaderRecoveryState: partition.leaderRecovering && c % 2 === 0 ? 1 : 0,
    partitionEpoch: partition.partitionEpoch,
  }
  const request = {
    brokerId: partition.leader,
    brokerEpoch: image.cluster.broker(partition.leader)?.epoch ?? -1,
    topics: [{ topicId: topic.id, partitions: [asked] }],
  }
  return alterPartition(image, request, context).records
}

const reassign: Step = (world, { a, b, c }) => {
  const chosen = world.partition(a)
  if (chosen === null) return []
  const replicas = c % 4 === 0 ? null : someBrokers(b, 1 + (c % 4))
  const partitions = [{ partitionIndex: chosen.partition.index, replicas }]
  const request = {
    timeoutMs: 0,
    allowReplicationFactorChange: true,
    topics: [{ name: chosen.topic.name, partitions }],
  }
  return alterPartitionReassignments(world.image, request, world.context).records
}

const removeReplicas: Step = ({ image, context }) =>
  new ReplicaRemovals(image).completions(image, context.broker, () => Infinity)

const assign: Step = (world, { a, b, c }) => {
  const { image, context } = world
  const chosen = world.partition(a)
  if (chosen === null) return []
  const { topic, partition } = chosen
  const brokerId = partition.replicas[b % partition.replicas.length] ?? -1
  const id = directoriesOf(brokerId)[c % 2] ?? ''
  const partitions = [{ partitionIndex: partition.index }]
  const request = {
    brokerId,
    brokerEpoch: image.cluster.broker(brokerId)?.epoch ?? -1,
    directories: [{ id, topics: [{ topicId: topic.id, partitions }] }],
  }
  return assignReplicasToDirs(image, request, context).records
}

const elect: Step = ({ image, context }, { a }) => {
  const request = { electionType: 0, topicPartitions: null, timeoutMs: 0 }
  const decisions = [electLeaders, electPreferredLeaders, electUncleanLeaders] as const
  if (a % 3 === 0) return decisions[0](image, request, context).records
  return decisions[a % 3 === 1 ? 1 : 2](image, context).records
}

const configure: Step = ({ image, context }, { a }) => {
  const value = String(1 + (a % 3))
  const configs = [{ name: 'min.insync.replicas', configOperation: 0, value }]
  const { BROKER: resourceType } = configResourceTypes
  const resources = [{ resourceType, resourceName: '', configs }]
  return incrementalAlterConfigs(image, { resources, validateOnly: false }, context).records
}

const steps: readonly Step[] = [
  create,
  register,
  beat,
  beat,
  beat,
  drop,
  dropTogether,
  forget,
  alter,
  alter,
  alter,
  removeReplicas,
  reassign,
  reassign,
  assign,
  elect,
  configure,
]

/** What is wrong with a partition as it stands. */
function problemsOf({ image: { cluster } }: World, partition: PartitionImage): string[] {
  const { leader, isr, elr } = partition
  const canLead = (id: number): boolean =>
    cluster.isActive(id) && isDirectoryOnline(cluster, partition, id)
  const isIdle = leader < 0 && (isr.length > 0 ? isr : elr).some(canLead)
  return [
    assignmentProblem(partition),
    presenceProblem(cluster, partition),
    isIdle ? 'nobody leads though somebody may' : null,
  ].filter((problem) => problem !== null)
}

/** What is wrong with a change of a partition. */
function changeProblems(world: World, before: PartitionImage, after: PartitionImage): string[] {
  if (before === after) return []
  const hasNewLeader = after.leader !== before.leader
  const isElected = hasNewLeader && after.leader >= 0
  const isClean = [...before.isr, ...before.elr].includes(after.leader)
  // An AlterPartition that completes a reassignment brings members of its own.
  const isInRollCall = !after.leaderRecovering && isReassigning(before)
  const isAllowed = world.allowsUnclean || before.lastKnownElr.includes(after.leader)
  const raised = after.leaderEpoch - before.leaderEpoch
  // One record clears the ELR, and the next moves its members into the ISR.
  const steps = after.partitionEpoch - before.partitionEpoch
  const isLost = (id: number): boolean =>
    after.replicas.includes(id) && ![...after.isr, ...after.elr].includes(id)
  const isLeftToLast =
    before.isr.includes(before.leader) &&
    after.isr.length === 1 &&
    after.isr.includes(before.leader)
  const problems = {
    'a step of the partition epoch': steps !== 1 && !(steps === 2 && before.isr.length === 0),
    'a step of the leader epoch': raised !== 0 && raised !== 1,
    'a new leader in an old epoch': hasNewLeader && raised !== 1,
    'a replica that goes in an old epoch':
      raised !== 1 && before.replicas.some((id) => !after.replicas.includes(id)),
    'somebody out of sync though nobody leads':
      !world.hasElr && after.leader < 0 && !isLeftToLast && before.isr.some(isLost),
    'an unclean leader that is not allowed': isElected && !isClean && !isInRollCall && !isAllowed,
    'an unclean leader that passes for clean':
      isElected && !isClean && !isInRollCall && !(after.leaderRecovering && after.isr.length === 1),
  }
  return Object.entries(problems).flatMap(([problem, holds]) => (holds ? [problem] : []))
}

function takeStep(world: World, choices: Choices): void {
  const before = world.image
  const step = present(steps[choices.step % steps.length], 'A step')
  world.take(step(world, choices))
  const problems: unknown[] = []
  for (const topic of world.image.topics) {
    for (const partition of topic.partitions) {
      const was = before.topics.partition(topic.id, partition.index)
      const found = problemsOf(world, partition)
      if (was !== undefined) found.push(...changeProblems(world, was, partition))
      if (found.length > 0) problems.push(step.name, found, was, partition)
    }
  }
  for (const { id, epoch } of world.image.cluster.brokers.values()) {
    const was = before.cluster.broker(id)
    if (was !== undefined && was.epoch > epoch) problems.push(`broker ${id} with an older epoch`)
  }
  expect(problems).toEqual([])
}

const choice = fc.nat(10_000)
const choices = fc.record({ step: choice, a: choice, b: choice, c: choice })

describe('any sequence of decisions', () => {
  it.each([
    [false, false],
    [true, false],
    [false, true],
    [true, true],
  ])('keeps partitions safe (eligible leaders %s, unclean elections %s)', async (elr, unclean) => {
    const sequences = fc.array(choices, { minLength: 10, maxLength: 80, size: 'max' })
    const property = fc.property(sequences, fc.nat(), (sequence, seed) => {
      const world = new World(elr, unclean, seed)
      for (const one of [0, 1, 2]) world.take(create(world, { step: 0, a: one, b: 2, c: 0 }))
      for (const one of sequence) takeStep(world, one)
    })
    await fc.assert(property, { numRuns: byDepth(10, 60, 450), endOnFailure: true })
  })

  it('is watched: a leader outside the ISR, a fenced one and an idle replica are seen', () => {
    const world = new World(false, false, 1)
    world.take(create(world, { step: 0, a: 0, b: 2, c: 0 }))
    const { topic, partition } = present(world.partition(0), 'A partition')
    const [first = -1, second = -1] = partition.replicas
    const changes = [
      { isr: [second] },
      { leader: -1 },
      { isr: [first, 9] },
      { eligibleLeaderReplicas: [first] },
    ]
    for (const change of changes) {
      const record = metadataRecord('partitionChange', {
        topicId: topic.id,
        partitionId: 0,
        ...change,
      })
      const broken = applyRecords(world.image, [record]).topics.partition(topic.id, 0)
      expect(problemsOf(world, present(broken, 'A partition'))).not.toEqual([])
    }
  })
})

const unchecked = (): void => {}

/** The ids that the bits of `choice` select. */
function subsetOf(ids: readonly number[], choice: number): number[] {
  return ids.filter((_, i) => ((choice >> i) & 1) === 1)
}

/** Another controller has left a partition in any state, half of the time a plausible one. */
function inherit(world: World, { step, a, b, c }: Choices): void {
  const { topic } = present(world.partition(a), 'A partition')
  const replicas = someBrokers(b, 1 + (c % 4))
  const all = step % 2 === 0 ? replicas : someBrokers(c, BROKERS)
  const isr = subsetOf(all, a)
  const others = step % 2 === 0 ? all.filter((id) => !isr.includes(id)) : all
  const record = metadataRecord('partition', {
    topicId: topic.id,
    partitionId: 0,
    replicas,
    directories: replicas.map((id, i) => directoriesOf(id)[(c >> (i + 2)) & 1] ?? ''),
    isr,
    eligibleLeaderReplicas: subsetOf(others, b >> 3),
    lastKnownElr: subsetOf(all, (a >> 5) & (b >> 8)),
    addingReplicas: subsetOf(all, (c >> 6) & (a >> 8)),
    removingReplicas: subsetOf(all, (c >> 9) & (step >> 6)),
    leader: (step % 2 === 0 ? isr : all)[b % 3] ?? -1,
    leaderRecoveryState: a % 7 === 0 ? 1 : 0,
    leaderEpoch: 3,
    partitionEpoch: 5,
  })
  world.take([record], unchecked)
}

/** Requests that no sound broker sends, and elections that only an operator asks for. */
const wildSteps: readonly Step[] = [
  function alterAnyhow(world, { a, b }) {
    const { topic, partition } = present(world.partition(a), 'A partition')
    const { leader, leaderEpoch, partitionEpoch, replicas } = partition
    const asked = { partitionIndex: 0, leaderEpoch, partitionEpoch, leaderRecoveryState: 0 }
    const partitions = [{ ...asked, newIsr: subsetOf(replicas, b), newIsrWithEpochs: [] }]
    const brokerEpoch = world.image.cluster.broker(leader)?.epoch ?? -1
    const request = { brokerId: leader, brokerEpoch, topics: [{ topicId: topic.id, partitions }] }
    return alterPartition(world.image, request, world.context).records
  },
  function assignTwice(world, { a, b, c }) {
    const { topic } = present(world.partition(a), 'A partition')
    const brokerId = brokerOf(b)
    const topics = [{ topicId: topic.id, partitions: [{ partitionIndex: 0 }] }]
    const ids = [...directoriesOf(brokerId), directoryOf(99)]
    const directories = [c, c >> 3].map((choice) => ({ id: ids[choice % 3] ?? '', topics }))
    const brokerEpoch = world.image.cluster.broker(brokerId)?.epoch ?? -1
    const request = { brokerId, brokerEpoch, directories }
    return assignReplicasToDirs(world.image, request, world.context).records
  },
  function electTwice(world, { a, b }) {
    const { topic } = present(world.partition(a), 'A partition')
    const topicPartitions = [{ topic: topic.name, partitions: [0, 0] }]
    const request = { electionType: b % 2, topicPartitions, timeoutMs: 0 }
    return electLeaders(world.image, request, world.context).records
  },
]

describe('the check before an append', () => {
  it('passes every decision, whatever the controller inherits or is asked', async () => {
    const all = [...steps.filter((step) => step !== create), ...wildSteps, ...wildSteps]
    const sequences = fc.array(fc.tuple(choices, choices), { minLength: 40, maxLength: 60 })
    const property = fc.property(fc.boolean(), fc.boolean(), sequences, (elr, unclean, pairs) => {
      const world = new World(elr, unclean, 1)
      world.take(create(world, { step: 0, a: 0, b: 2, c: 0 }))
      for (const [inherited, one] of pairs) {
        if (inherited.step % 3 !== 0) inherit(world, inherited)
        const records = present(all[one.step % all.length], 'A step')(world, one)
        expect(() => world.take(records)).not.toThrow()
      }
    })
    await fc.assert(property, { numRuns: byDepth(5, 20, 150), endOnFailure: true })
  })

  /** Broker 1 leads, 2 is in sync, 3 is not, and 4 is in sync but fenced. */
  function worldWithTopic(): { readonly world: World; readonly topicId: string } {
    const world = new World(true, false, 1)
    world.take(create(world, { step: 0, a: 0, b: 3, c: 0 }))
    const { id: topicId } = present(world.partition(0), 'A partition').topic
    const change = metadataRecord('partitionChange', { topicId, partitionId: 0, isr: [1, 2, 4] })
    world.take([change, brokerRecord(4, { fenced: true })])
    return { world, topicId }
  }

  it.each<[Partial<RecordValue<'partitionChange'>>, string]>([
    [{ isr: [2] }, 'the leader is not in the ISR'],
    [{ isr: [1, 5] }, 'a member of the ISR is no replica'],
    [{ eligibleLeaderReplicas: [5] }, 'an eligible leader is no replica'],
    [{ eligibleLeaderReplicas: [2] }, 'both in sync and eligible'],
    [{ leader: 4 }, 'the new leader is fenced'],
    [{ leader: 3, isr: [3] }, 'an unclean election passes for clean'],
  ])('stops the change %j', (change, problem) => {
    const { world, topicId } = worldWithTopic()
    const record = metadataRecord('partitionChange', { topicId, partitionId: 0, ...change })
    expect(() => world.take([record])).toThrow(problem)
  })

  it.each([
    [{ leader: 1, partitionEpoch: 1 }, 'the partition epoch does not rise'],
    [{ leader: 2, partitionEpoch: 2 }, 'the leader epoch does not rise'],
  ])('stops a partition that is written anew as %j', (fields, problem) => {
    const { world, topicId } = worldWithTopic()
    const lists = { replicas: [1, 2], isr: [1, 2], addingReplicas: [], removingReplicas: [] }
    const value = { topicId, partitionId: 0, leaderEpoch: 0, directories: [], ...lists, ...fields }
    expect(() => world.take([metadataRecord('partition', value)])).toThrow(problem)
  })

  it('stops a block of producer ids that overlaps the last one', () => {
    const { world } = worldWithTopic()
    const block = (nextProducerId: number) =>
      metadataRecord('producerIds', { brokerId: 1, brokerEpoch: 10, nextProducerId })
    world.take([block(1000)])
    expect(() => world.take([block(1999)])).toThrow('producer ids')
    expect(() => world.take([block(2000), block(2000)])).toThrow('producer ids')
  })

  it('leaves a fenced member of the ISR to the check of the whole image', () => {
    expect(() => checkImage(worldWithTopic().world.image)).toThrow('is not active')
  })
})
