/**
 * Keeps a replica that may have lost records from leading until it has compared its log with those
 * of the other replicas. README.md in this folder has the reasons.
 */
import { partitionKey, partitionName } from '../../base/index.ts'
import type { Uuid } from '../../base/index.ts'
import { NetworkError } from '../../io/index.ts'
import type { Timer } from '../../io/index.ts'
import type { LogManager } from '../../log/index.ts'
import { directoryIds, isDirectoryOnline, topicSettings } from '../../metadata/index.ts'
import type { BrokerSettings, PartitionImage, TopicImage } from '../../metadata/index.ts'
import { RpcError } from '../../rpc/index.ts'
import type { NodeConnection } from '../../rpc/index.ts'
import type { Partition } from '../partition.ts'
import { Handovers } from './handovers-driver.ts'
import type { HandoverEnv } from './handovers-driver.ts'
import { askAll } from './questions.ts'
import type { Question } from './questions.ts'
import { activeEpoch, Suspect } from './suspect.ts'
import type { Verdict } from './suspect.ts'

interface VettingEnv extends HandoverEnv {
  readonly logs: LogManager
  settings(): BrokerSettings
  connectTo(brokerId: number): Promise<NodeConnection>
}

/** Whoever keeps the partitions. */
interface PartitionOwner {
  /** The open partition, in the role that the newest metadata gives it. */
  current(topicId: Uuid, index: number): Partition | undefined
  /** Gives the partition its role again. */
  refresh(topicId: Uuid, index: number): void
  /** The replica's missing records are given up. */
  forgetLoss(partition: Partition): void
  /** Tells the controller not to elect the replica. */
  withdraw(partition: Partition): void
  /** Opens the replica, and tells the controller that it can be elected. */
  offer(topic: TopicImage, image: PartitionImage): void
}

/** A suspect, and the partition of which it is a replica. */
interface Case {
  readonly topicId: Uuid
  readonly index: number
  readonly suspect: Suspect
  /** The last line in the node's log, which is not repeated. */
  told: string
}

interface Elected extends Question {
  readonly case: Case
  readonly topic: TopicImage
  readonly image: PartitionImage
}

/** The pause between two rounds doubles from the first to the second. */
const PAUSE_MS = [5, 250] as const
/** Keeps the requests of a round small. */
const PARTITIONS_MAX = 2_000

const WAY_OUT =
  "To go on with the longest log that is here, run 'highwater topic elect-leaders TOPIC:PARTITION --unclean --accept-data-loss'"

export class Vetting {
  readonly #env: VettingEnv
  readonly #owner: PartitionOwner
  readonly #handovers: Handovers
  readonly #cases = new Map<string, Case>()
  readonly #connections = new Map<number, NodeConnection>()
  /** Until {@link start}: any log may have lost records without a trace. */
  #isAllUnproven = false
  #isStopProven = false
  #sinceMs: number
  #pauseMs: number = PAUSE_MS[0]
  #timer: Timer | null = null
  #round: Promise<void> | null = null
  #isClosed = false

  constructor(env: VettingEnv, owner: PartitionOwner) {
    this.#env = env
    this.#owner = owner
    this.#handovers = new Handovers(env, (partition) => owner.withdraw(partition))
    this.#sinceMs = env.clock.monotonicMs()
  }

  /** True if a replica that can be elected has yet to be vetted. */
  get hasSuspects(): boolean {
    return this.#isAllUnproven || this.#cases.size > 0
  }

  /** See `Partitions.recall`. */
  recall(isStopProven: boolean): void {
    this.#isStopProven = isStopProven
    this.#isAllUnproven = !isStopProven
    this.#sinceMs = this.#env.clock.monotonicMs()
  }

  /** Finds the suspects among the replicas that can be elected without catching up first. */
  start(): void {
    const { nodeId, logs, clock } = this.#env
    const { topics, cluster } = this.#env.image()
    for (const topic of topics) {
      for (const image of topic.partitions) {
        const { index, replicas, isr, elr, lastKnownElr } = image
        if (replicas.length < 2 || ![...isr, ...elr, ...lastKnownElr].includes(nodeId)) continue
        const isHere = logs.get(topic.name, index) !== null
        if (!this.#isAllUnproven && isHere && isDirectoryOnline(cluster, image, nodeId)) continue
        const { suspect } = this.#open(topic.id, index)
        suspect.isUnproven = true
        const isShort = image.directories[replicas.indexOf(nodeId)] === directoryIds.SHORT
        if (!isShort && (isHere || isDirectoryOnline(cluster, image, nodeId))) continue
        suspect.knownEnd = logs.get(topic.name, index)?.markedLostEnd || Infinity
        suspect.withdraw(suspect.unheard(image, cluster), null, clock.monotonicMs())
      }
    }
    this.#isAllUnproven = false
    this.#goOn()
  }

  /** Call it when a replica's metadata has changed. */
  see(topicId: Uuid, { index, leader, isr, elr, leaderRecovering }: PartitionImage): void {
    const suspect = this.#cases.size === 0 ? undefined : this.#suspect(topicId, index)
    if (suspect === undefined) return
    if (leader < 0 || leader === this.#env.nodeId) return this.#goOn()
    suspect.endWithdrawal()
    // Only a leader that has checked its log takes it back. A forced election ends all waiting.
    const isOut = ![...isr, ...elr].includes(this.#env.nodeId)
    if (isOut || leaderRecovering) this.forget(topicId, index)
  }

  /** The replica is no suspect any more: it has caught up with a leader, or is gone. */
  forget(topicId: Uuid, index: number): void {
    if (this.#cases.size > 0) this.#cases.delete(partitionKey(topicId, index))
  }

  /** True if the controller must not hear that the replica's log dir is online. */
  isWithdrawn(topicId: Uuid, index: number): boolean {
    return this.#cases.size > 0 && this.#suspect(topicId, index)?.isWithdrawn === true
  }

  /**
   * False if the elected replica has to be vetted first. The keeper gets a `refresh` when it has
   * passed. Throws LogError.
   */
  mayLead(partition: Partition, image: PartitionImage): boolean {
    const { topicId, index, replica, log, leader, policy } = partition
    if (leader !== null || partition.vettedEpoch === image.leaderEpoch) return true
    const isSuspect =
      log.logEnd < replica.knownEnd ||
      image.leaderRecovering ||
      (this.#cases.size > 0 && this.#suspect(topicId, index) !== undefined)
    if (!isSuspect) {
      // The only replica has nobody to compare with, so it passes whatever an unclean stop has taken.
      const isFirstRole = partition.leaderEpoch < 0
      if (isFirstRole && image.replicas.length === 1 && !this.#isStopProven)
        partition.vettedEpoch = image.leaderEpoch
      return true
    }
    const found = this.#open(topicId, index)
    found.suspect.knownEnd = Math.max(found.suspect.knownEnd, replica.knownEnd)
    // A restore sends again what a new leader lacks.
    const needsNothing = image.replicas.length === 1 && !this.#mayHaveOldEpoch(image)
    if (needsNothing || policy.isRestoring === true) {
      this.#pass(found, partition, image.leaderEpoch)
      return true
    }
    if (found.suspect.leaderEpoch !== image.leaderEpoch) {
      found.suspect.elected(image, this.#env.clock.monotonicMs())
      this.#pauseMs = PAUSE_MS[0]
      this.#timer?.cancel()
      this.#timer = null
    }
    this.#goOn()
    return false
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#disconnect()
  }

  /** The only broker of a cluster keeps its leader epochs through a clean restart. */
  #mayHaveOldEpoch({ replicas, leaderRecovering }: PartitionImage): boolean {
    return this.#isStopProven && replicas.length === 1 && !leaderRecovering
  }

  #suspect(topicId: Uuid, index: number): Suspect | undefined {
    return this.#cases.get(partitionKey(topicId, index))?.suspect
  }

  #open(topicId: Uuid, index: number): Case {
    const key = partitionKey(topicId, index)
    const suspect = new Suspect(this.#env.nodeId)
    const found = this.#cases.get(key) ?? { topicId, index, suspect, told: '' }
    this.#cases.set(key, found)
    return found
  }

  #goOn(): void {
    if (this.#isClosed || this.#round !== null || this.#timer !== null) return
    const { topics } = this.#env.image()
    const needsRound = ({ topicId, index }: Case): boolean =>
      [-1, this.#env.nodeId].includes(topics.partition(topicId, index)?.leader ?? NaN)
    if (![...this.#cases.values()].some(needsRound)) return this.#disconnect()
    this.#timer = this.#env.clock.after(this.#pauseMs, () => {
      this.#timer = null
      this.#pauseMs = Math.min(2 * this.#pauseMs, PAUSE_MS[1])
      this.#round = this.#runRound().then(() => {
        this.#round = null
        this.#goOn()
      })
    })
  }

  async #runRound(): Promise<void> {
    const elected = this.#survey()
    if (elected.length === 0) return this.#disconnect()
    const { cluster } = this.#env.image()
    const questions = elected.flatMap((one) =>
      one.case.suspect.unheard(one.image, cluster).map((nodeId) => ({ nodeId, one })),
    )
    await Promise.all(
      Array.from(
        Map.groupBy(questions, ({ nodeId }) => nodeId),
        ([nodeId, asked]) =>
          this.#ask(
            nodeId,
            asked.map(({ one }) => one),
          ),
      ),
    )
    // The metadata may have changed meanwhile.
    const still = elected.flatMap((one) => this.#electedOf(one.case) ?? [])
    for (const one of still) if (!this.#handovers.isPending(one.partition)) this.#decide(one)
    await this.#handovers.send(still.map(({ partition }) => partition))
  }

  /** Returns the suspects that are elected, and offers those that should be. */
  #survey(): Elected[] {
    const elected: Elected[] = []
    const { topics } = this.#env.image()
    for (const found of this.#cases.values()) {
      const topic = topics.byId(found.topicId)
      const image = topic?.partitions[found.index]
      if (topic === undefined || image === undefined) continue
      if (image.leader < 0 && this.#shouldEndWithdrawal(found.suspect, topic, image)) {
        found.suspect.endWithdrawal()
        this.#owner.offer(topic, image)
      }
      const one = elected.length < PARTITIONS_MAX ? this.#electedOf(found) : null
      if (one !== null) elected.push(one)
    }
    return elected
  }

  /** For a partition without a leader. */
  #shouldEndWithdrawal(suspect: Suspect, topic: TopicImage, image: PartitionImage): boolean {
    const { nodeId, logs, clock } = this.#env
    const { cluster } = this.#env.image()
    if (suspect.knownEnd === 0 || !cluster.isActive(nodeId)) return false
    const { uncleanLeaderElection, minInsyncReplicas } = this.#settingsOf(topic)
    if (logs.get(topic.name, image.index) !== null) {
      // Apache Kafka's controller elects a replica only when it hears of its log dir a second time.
      if (!suspect.isWithdrawn) return [...image.isr, ...image.elr].includes(nodeId)
      return (
        uncleanLeaderElection || suspect.isWorthAnotherElection(image, cluster, clock.monotonicMs())
      )
    }
    // The log is gone. If each committed record has a second copy, and all the other copies are
    // here, nobody needs to wait for it: this replica is elected, and hands over to the longest.
    const isUsable = (id: number): boolean =>
      cluster.isActive(id) && (id === nodeId || isDirectoryOnline(cluster, image, id))
    const mayBeOffline = logs.dirs.some(({ failure }) => failure !== null)
    return minInsyncReplicas > 1 && !mayBeOffline && image.replicas.every(isUsable)
  }

  /** Null unless the suspect is elected, and its log is open and at rest. */
  #electedOf(found: Case): Elected | null {
    const { topicId, index, suspect } = found
    const topic = this.#env.image().topics.byId(topicId)
    const image = topic?.partitions[index]
    if (this.#isClosed || topic === undefined || image?.leader !== this.#env.nodeId) return null
    const partition = this.#owner.current(topicId, index)
    if (partition?.isUsable !== true || !partition.hasNoRole) return null
    const { leaderEpoch } = image
    if (suspect.leaderEpoch !== leaderEpoch || this.#suspect(topicId, index) !== suspect)
      return null
    const { log } = partition
    const { logStart, logEnd, highWatermark } = log
    const lastEpoch = logEnd > logStart ? log.epochAt(logEnd - 1) : -1
    const own = { lastEpoch, logStart, logEnd, highWatermark }
    return { case: found, topic, image, partition, leaderEpoch, own }
  }

  async #ask(nodeId: number, questions: readonly Elected[]): Promise<void> {
    const brokerEpoch = activeEpoch(this.#env.image().cluster, nodeId)
    if (brokerEpoch < 0) return
    try {
      const connection = this.#connections.get(nodeId) ?? (await this.#env.connectTo(nodeId))
      this.#connections.set(nodeId, connection)
      if (this.#isClosed) return this.#disconnect()
      for (const [{ case: found, leaderEpoch }, answer] of await askAll(connection, questions)) {
        if (found.suspect.leaderEpoch === leaderEpoch)
          found.suspect.hear(nodeId, brokerEpoch, answer)
      }
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      this.#connections.get(nodeId)?.close()
      this.#connections.delete(nodeId)
    }
  }

  #decide(elected: Elected): void {
    const { case: found, topic, image, partition, own } = elected
    const { cluster } = this.#env.image()
    const nowMs = this.#env.clock.monotonicMs()
    const { uncleanLeaderElection: mayLose, minInsyncReplicas } = this.#settingsOf(topic)
    const verdict = found.suspect.judge({
      image,
      cluster,
      own,
      minInsyncReplicas,
      mayLose,
      mayHaveOldEpoch: this.#mayHaveOldEpoch(image),
      nowMs,
      sinceMs: this.#sinceMs,
      patienceMs: this.#env.settings().get('broker.session.timeout.ms'),
    })
    this.#report(elected, verdict)
    switch (verdict.kind) {
      case 'ask':
        return
      case 'handOver':
        this.#pauseMs = Math.min(this.#pauseMs, 8 * PAUSE_MS[0])
        return this.#handovers.propose(partition, image, verdict.to.nodeId)
      case 'withdraw':
        found.suspect.withdraw(verdict.awaited, cluster, nowMs)
        return this.#owner.withdraw(partition)
      case 'lead':
        this.#pass(found, partition, image.leaderEpoch)
        return this.#owner.refresh(found.topicId, found.index)
    }
  }

  #pass({ topicId, index, suspect }: Case, partition: Partition, leaderEpoch: number): void {
    const { replica, log } = partition
    // A log that is gone may always have been empty.
    const isCertain = suspect.knownEnd < Infinity || log.logEnd > 0
    if (isCertain && log.logEnd < suspect.knownEnd)
      this.#reportLoss(replica.name, log.logEnd, suspect)
    this.#owner.forgetLoss(partition)
    partition.vettedEpoch = leaderEpoch
    this.forget(topicId, index)
  }

  #report({ case: found, topic, own }: Elected, verdict: Verdict): void {
    if (verdict.kind !== 'handOver' && verdict.kind !== 'withdraw') return
    if (verdict.kind === 'withdraw' && verdict.awaited.length === 0) return
    const name = partitionName(topic.name, found.index)
    const why =
      verdict.kind === 'handOver'
        ? `broker ${verdict.to.nodeId} has the offsets from ${verdict.to.logStart} up to ${verdict.to.logEnd}, and takes over`
        : `${hadReached(found.suspect)}. The partition waits for broker ${verdict.awaited.join(' or ')}, which may have the rest. ${WAY_OUT}`
    const message = `This node does not lead ${name}: its log ends at offset ${own.logEnd}, but ${why}`
    if (message === found.told) return
    found.told = message
    const fields = { partition: name, logEnd: own.logEnd }
    const { telemetry } = this.#env
    if (verdict.kind === 'withdraw')
      return telemetry.log('error', 'partition.waiting', message, fields)
    telemetry.log('warn', 'partition.yielded', message, fields)
    const { logEnd } = verdict.to
    const { knownEnd } = found.suspect
    if (logEnd < knownEnd && knownEnd < Infinity) this.#reportLoss(name, logEnd, found.suspect)
  }

  #reportLoss(partition: string, logEnd: number, suspect: Suspect): void {
    const message = `${partition} has lost records: the longest log that is here ends at offset ${logEnd}, but ${hadReached(suspect)}. New records get the offsets from ${logEnd} on again`
    this.#env.telemetry.log('error', 'partition.shortened', message, { partition, logEnd })
  }

  #settingsOf({ name }: TopicImage): ReturnType<typeof topicSettings> {
    return topicSettings(this.#env.image().configs.ofTopic(name), this.#env.settings())
  }

  #disconnect(): void {
    for (const connection of this.#connections.values()) connection.close()
    this.#connections.clear()
  }
}

function hadReached({ knownEnd }: Suspect): string {
  return knownEnd === Infinity
    ? 'the partition has had more'
    : `the partition had reached ${knownEnd}`
}
