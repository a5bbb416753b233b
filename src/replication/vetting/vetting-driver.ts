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
import { probeAll } from './questions.ts'
import type { ProbeTarget } from './questions.ts'
import { activeEpoch, Suspect } from './suspect.ts'
import type { Verdict } from './suspect.ts'

interface VettingEnv extends HandoverEnv {
  readonly logs: LogManager
  settings(): BrokerSettings
  connectTo(brokerId: number): Promise<NodeConnection>
}

/** What vetting needs from `Partitions`. */
interface PartitionOwner {
  /** The open partition, in the role that the newest metadata gives it. */
  current(topicId: Uuid, index: number): Partition | undefined
  /** Assigns the partition's role again, from the newest metadata. */
  refresh(topicId: Uuid, index: number): void
  /** Accepts the loss of the replica's missing records, and removes the marker of that loss. */
  forgetLoss(partition: Partition): void
  /** Tells the controller not to elect the replica. */
  withdraw(partition: Partition): void
  /** Opens the replica, and tells the controller that it can be elected. */
  offer(topic: TopicImage, image: PartitionImage): void
}

/** A suspect, and the partition of which it is a replica. */
interface SuspectEntry {
  readonly topicId: Uuid
  readonly index: number
  readonly suspect: Suspect
  /** The last message that was logged for this replica, so that it is not logged twice. */
  lastMessage: string
}

interface Elected extends ProbeTarget {
  readonly entry: SuspectEntry
  readonly topic: TopicImage
  readonly image: PartitionImage
}

/** The initial and the maximum backoff between two rounds. It doubles with each round. */
const BACKOFF_MS = [5, 250] as const
/** Keeps the requests of a round small. */
const PARTITIONS_MAX = 2_000

const OPERATOR_HINT =
  "To go on with the longest log that is here, run 'highwater topic elect-leaders TOPIC:PARTITION --unclean --accept-data-loss'"

export class Vetting {
  readonly #env: VettingEnv
  readonly #owner: PartitionOwner
  readonly #handovers: Handovers
  readonly #entries = new Map<string, SuspectEntry>()
  readonly #connections = new Map<number, NodeConnection>()
  /** True after an unclean shutdown, until {@link start} has made an entry for each suspect. */
  #isEveryLogSuspect = false
  #wasCleanShutdown = false
  #sinceMs: number
  #backoffMs: number = BACKOFF_MS[0]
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
    return this.#isEveryLogSuspect || this.#entries.size > 0
  }

  /** See `Partitions.setPreviousShutdown`. */
  setPreviousShutdown(wasCleanShutdown: boolean): void {
    this.#wasCleanShutdown = wasCleanShutdown
    this.#isEveryLogSuspect = !wasCleanShutdown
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
        if (!this.#isEveryLogSuspect && isHere && isDirectoryOnline(cluster, image, nodeId))
          continue
        const { suspect } = this.#entryOf(topic.id, index)
        suspect.mayHaveSilentLoss = true
        const isShort = image.directories[replicas.indexOf(nodeId)] === directoryIds.SHORT
        if (!isShort && (isHere || isDirectoryOnline(cluster, image, nodeId))) continue
        suspect.knownEnd = logs.get(topic.name, index)?.persistedEndBeforeLoss || Infinity
        suspect.withdraw(suspect.unanswered(image, cluster), null, clock.monotonicMs())
      }
    }
    this.#isEveryLogSuspect = false
    this.#scheduleRound()
  }

  /** Call it when a replica's metadata has changed. */
  onMetadata(topicId: Uuid, { index, leader, isr, elr, leaderRecovering }: PartitionImage): void {
    const suspect = this.#entries.size === 0 ? undefined : this.#suspect(topicId, index)
    if (suspect === undefined) return
    if (leader < 0 || leader === this.#env.nodeId) return this.#scheduleRound()
    suspect.endWithdrawal()
    // A replica outside the ISR and the ELR can return only by catching up with a leader, which
    // checks its log. An unclean election accepts the loss. Neither case needs vetting.
    const isOut = ![...isr, ...elr].includes(this.#env.nodeId)
    if (isOut || leaderRecovering) this.forget(topicId, index)
  }

  /** The replica is no suspect any more: it has caught up with a leader, or is gone. */
  forget(topicId: Uuid, index: number): void {
    if (this.#entries.size > 0) this.#entries.delete(partitionKey(topicId, index))
  }

  /** True if the controller must not hear that the replica's log dir is online. */
  isWithdrawn(topicId: Uuid, index: number): boolean {
    return this.#entries.size > 0 && this.#suspect(topicId, index)?.isWithdrawn === true
  }

  /**
   * False if the elected replica has to be vetted first. The owner's `refresh` is called when the
   * replica may lead. Throws LogError.
   */
  mayLead(partition: Partition, image: PartitionImage): boolean {
    const { topic, topicId, index, log, leader, policy } = partition
    if (leader !== null || partition.vettedEpoch === image.leaderEpoch) return true
    const lostEnd = this.#env.logs.get(topic, index)?.endBeforeLoss ?? 0
    const isSuspect =
      log.logEnd < lostEnd ||
      image.leaderRecovering ||
      (this.#entries.size > 0 && this.#suspect(topicId, index) !== undefined)
    if (!isSuspect) {
      // A single replica has nobody to compare with, so it leads whatever it has lost in an unclean
      // shutdown.
      const isFirstRole = partition.leaderEpoch < 0
      if (isFirstRole && image.replicas.length === 1 && !this.#wasCleanShutdown)
        partition.vettedEpoch = image.leaderEpoch
      return true
    }
    const entry = this.#entryOf(topicId, index)
    entry.suspect.knownEnd = Math.max(entry.suspect.knownEnd, lostEnd)
    // A topic that is being restored needs no vetting: the restore resends what a new leader lacks.
    const needsNothing = image.replicas.length === 1 && !this.#mayHaveOldEpoch(image)
    if (needsNothing || policy.isRestoring === true) {
      this.#allowToLead(entry, partition, image.leaderEpoch)
      return true
    }
    if (entry.suspect.leaderEpoch !== image.leaderEpoch) {
      entry.suspect.elected(image, this.#env.clock.monotonicMs())
      this.#backoffMs = BACKOFF_MS[0]
      this.#timer?.cancel()
      this.#timer = null
    }
    this.#scheduleRound()
    return false
  }

  close(): void {
    this.#isClosed = true
    this.#timer?.cancel()
    this.#disconnect()
  }

  /** The only broker of a cluster keeps its leader epochs through a clean restart. */
  #mayHaveOldEpoch({ replicas, leaderRecovering }: PartitionImage): boolean {
    return this.#wasCleanShutdown && replicas.length === 1 && !leaderRecovering
  }

  #suspect(topicId: Uuid, index: number): Suspect | undefined {
    return this.#entries.get(partitionKey(topicId, index))?.suspect
  }

  #entryOf(topicId: Uuid, index: number): SuspectEntry {
    const key = partitionKey(topicId, index)
    const suspect = new Suspect(this.#env.nodeId)
    const entry = this.#entries.get(key) ?? { topicId, index, suspect, lastMessage: '' }
    this.#entries.set(key, entry)
    return entry
  }

  #scheduleRound(): void {
    if (this.#isClosed || this.#round !== null || this.#timer !== null) return
    const { topics } = this.#env.image()
    const needsRound = ({ topicId, index }: SuspectEntry): boolean =>
      [-1, this.#env.nodeId].includes(topics.partition(topicId, index)?.leader ?? NaN)
    if (![...this.#entries.values()].some(needsRound)) return this.#disconnect()
    this.#timer = this.#env.clock.after(this.#backoffMs, () => {
      this.#timer = null
      this.#backoffMs = Math.min(2 * this.#backoffMs, BACKOFF_MS[1])
      this.#round = this.#runRound().then(() => {
        this.#round = null
        this.#scheduleRound()
      })
    })
  }

  async #runRound(): Promise<void> {
    const elected = this.#collectElected()
    if (elected.length === 0) return this.#disconnect()
    const { cluster } = this.#env.image()
    const probes = elected.flatMap((one) =>
      one.entry.suspect.unanswered(one.image, cluster).map((nodeId) => ({ nodeId, one })),
    )
    await Promise.all(
      Array.from(
        Map.groupBy(probes, ({ nodeId }) => nodeId),
        ([nodeId, asked]) =>
          this.#ask(
            nodeId,
            asked.map(({ one }) => one),
          ),
      ),
    )
    // The metadata may have changed meanwhile.
    const still = elected.flatMap((one) => this.#electedOf(one.entry) ?? [])
    for (const one of still) if (!this.#handovers.isPending(one.partition)) this.#decide(one)
    await this.#handovers.send(still.map(({ partition }) => partition))
  }

  /**
   * Returns the suspects that the controller has elected. Also offers a withdrawn replica for
   * election again, if its partition has no leader and an election may now succeed.
   */
  #collectElected(): Elected[] {
    const elected: Elected[] = []
    const { topics } = this.#env.image()
    for (const entry of this.#entries.values()) {
      const topic = topics.byId(entry.topicId)
      const image = topic?.partitions[entry.index]
      if (topic === undefined || image === undefined) continue
      if (image.leader < 0 && this.#shouldEndWithdrawal(entry.suspect, topic, image)) {
        entry.suspect.endWithdrawal()
        this.#owner.offer(topic, image)
      }
      const one = elected.length < PARTITIONS_MAX ? this.#electedOf(entry) : null
      if (one !== null) elected.push(one)
    }
    return elected
  }

  /** True if the suspect should ask to be elected again. The partition has no leader. */
  #shouldEndWithdrawal(suspect: Suspect, topic: TopicImage, image: PartitionImage): boolean {
    const { nodeId, logs, clock } = this.#env
    const { cluster } = this.#env.image()
    if (suspect.knownEnd === 0 || !cluster.isActive(nodeId)) return false
    const { uncleanLeaderElection, minInsyncReplicas } = this.#settingsOf(topic)
    if (logs.get(topic.name, image.index) !== null) {
      // Apache Kafka's controller elects a replica only when it hears of its log dir a second time.
      if (!suspect.isWithdrawn) return [...image.isr, ...image.elr].includes(nodeId)
      return (
        uncleanLeaderElection || suspect.shouldRetryElection(image, cluster, clock.monotonicMs())
      )
    }
    // The log is gone. If each committed record has a second copy, and all the other copies are
    // here, nobody needs to wait for it: this replica is elected, and hands over to the longest.
    const isUsable = (id: number): boolean =>
      cluster.isActive(id) && (id === nodeId || isDirectoryOnline(cluster, image, id))
    const mayBeOffline = logs.dirs.some(({ failure }) => failure !== null)
    return minInsyncReplicas > 1 && !mayBeOffline && image.replicas.every(isUsable)
  }

  /**
   * Null unless the suspect is elected, and its log is open and has no role or truncation running.
   */
  #electedOf(entry: SuspectEntry): Elected | null {
    const { topicId, index, suspect } = entry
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
    return { entry, topic, image, partition, leaderEpoch, own }
  }

  async #ask(nodeId: number, probes: readonly Elected[]): Promise<void> {
    const brokerEpoch = activeEpoch(this.#env.image().cluster, nodeId)
    if (brokerEpoch < 0) return
    try {
      const connection = this.#connections.get(nodeId) ?? (await this.#env.connectTo(nodeId))
      this.#connections.set(nodeId, connection)
      if (this.#isClosed) return this.#disconnect()
      for (const [{ entry, leaderEpoch }, answer] of await probeAll(connection, probes)) {
        if (entry.suspect.leaderEpoch === leaderEpoch)
          entry.suspect.recordResult(nodeId, brokerEpoch, answer)
      }
    } catch (error) {
      if (!(error instanceof RpcError || error instanceof NetworkError)) throw error
      this.#connections.get(nodeId)?.close()
      this.#connections.delete(nodeId)
    }
  }

  #decide(elected: Elected): void {
    const { entry, topic, image, partition, own } = elected
    const { cluster } = this.#env.image()
    const nowMs = this.#env.clock.monotonicMs()
    const { uncleanLeaderElection: allowsUncleanElection, minInsyncReplicas } =
      this.#settingsOf(topic)
    const verdict = entry.suspect.judge({
      image,
      cluster,
      own,
      minInsyncReplicas,
      allowsUncleanElection,
      mayHaveOldEpoch: this.#mayHaveOldEpoch(image),
      nowMs,
      sinceMs: this.#sinceMs,
      responseTimeoutMs: this.#env.settings().get('broker.session.timeout.ms'),
    })
    this.#report(elected, verdict)
    switch (verdict.kind) {
      case 'ask':
        return
      case 'handOver':
        this.#backoffMs = Math.min(this.#backoffMs, 8 * BACKOFF_MS[0])
        return this.#handovers.propose(partition, image, verdict.to.nodeId)
      case 'withdraw':
        entry.suspect.withdraw(verdict.awaited, cluster, nowMs)
        return this.#owner.withdraw(partition)
      case 'lead':
        this.#allowToLead(entry, partition, image.leaderEpoch)
        return this.#owner.refresh(entry.topicId, entry.index)
    }
  }

  #allowToLead(
    { topicId, index, suspect }: SuspectEntry,
    partition: Partition,
    leaderEpoch: number,
  ): void {
    const { replica, log } = partition
    // If the log is gone and its end is unknown, it may have been empty, so no loss is reported.
    const isCertain = suspect.knownEnd < Infinity || log.logEnd > 0
    if (isCertain && log.logEnd < suspect.knownEnd)
      this.#reportLoss(replica.name, log.logEnd, suspect)
    this.#owner.forgetLoss(partition)
    partition.vettedEpoch = leaderEpoch
    this.forget(topicId, index)
  }

  #report({ entry, topic, own }: Elected, verdict: Verdict): void {
    if (verdict.kind !== 'handOver' && verdict.kind !== 'withdraw') return
    if (verdict.kind === 'withdraw' && verdict.awaited.length === 0) return
    const name = partitionName(topic.name, entry.index)
    const why =
      verdict.kind === 'handOver'
        ? `broker ${verdict.to.nodeId} has the offsets from ${verdict.to.logStart} up to ${verdict.to.logEnd}, and takes over`
        : `${hadReached(entry.suspect)}. The partition waits for broker ${verdict.awaited.join(' or ')}, which may have the rest. ${OPERATOR_HINT}`
    const message = `This node does not lead ${name}: its log ends at offset ${own.logEnd}, but ${why}`
    if (message === entry.lastMessage) return
    entry.lastMessage = message
    const fields = { partition: name, logEnd: own.logEnd }
    const { telemetry } = this.#env
    if (verdict.kind === 'withdraw')
      return telemetry.log('error', 'partition.waiting', message, fields)
    telemetry.log('warn', 'partition.yielded', message, fields)
    const { logEnd } = verdict.to
    const { knownEnd } = entry.suspect
    if (logEnd < knownEnd && knownEnd < Infinity) this.#reportLoss(name, logEnd, entry.suspect)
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
