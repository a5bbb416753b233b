/**
 * A member of a streams group (KIP-1071), which is one thread of Kafka Streams. It describes itself
 * and its topology only when it joins. After an error it names just its tasks.
 */
import type { Decoded } from '#kafka/codec'
import * as kafka from '#kafka/protocol'
import { Violation } from '../../violation.ts'
import type { Seat } from '../consumer/member.ts'
import { ReconcilingMember } from '../consumer/reconciling-member.ts'
import type { StreamsPlan } from '../profile.ts'
import { keyOf, STREAMS_GROUP } from '../scene.ts'
import { checkTasks } from './tasks.ts'
import type { Holder } from './tasks.ts'
import { asStandby, hasStore, idsOf, namesOf, rolesOf, topologyOf } from './topology.ts'

const API = [kafka.StreamsGroupHeartbeatRequest, kafka.StreamsGroupHeartbeatResponse] as const
type Answer = Decoded<typeof kafka.StreamsGroupHeartbeatResponse>

/** The statuses that a sound application may get, by their codes. */
const STATUSES = new Map([
  [1, 'missing source topics'],
  [3, 'missing internal topics'],
  [5, 'delayed assignments'],
])

/** What the threads of one process share. */
export interface Process {
  readonly id: string
  /** Where it answers queries. */
  readonly host: string
  /** The tasks whose stores are in its state directory. */
  readonly stores: Set<string>
  readonly plan: StreamsPlan
  /** The living threads of all processes. */
  readonly group: ReadonlySet<Thread>
}

export class Thread extends ReconcilingMember<Answer> implements Holder {
  readonly process: Process
  /** Those of the last answer. */
  statuses: readonly string[] = []
  /** Where it would send queries: a host and the name of a task. */
  endpoints: readonly string[] = []
  #endpointEpoch = -1
  #standby: readonly string[] = []

  constructor(seat: Seat, name: string, process: Process) {
    super(seat, name)
    this.process = process
  }

  get processId(): string {
    return this.process.id
  }

  get held(): string[] {
    return [...this.owned, ...this.#standby.map(asStandby)]
  }

  /** Its topology never changes. It only tells the assignor again which stores its process has. */
  protected subscribe(): void {
    this.sends.subscription = true
  }

  protected heartbeat(): Promise<Answer | null> {
    const { all, owned, subscription } = this.sends
    const { id: processId, host, plan, stores } = this.process
    const self = {
      topology: topologyOf(plan),
      rebalanceTimeoutMs: this.plan.rebalanceMs,
      processId,
      userEndpoint: { host, port: 80 },
      clientTags: [],
    }
    const [activeTasks, standbyTasks] = [idsOf(this.owned), idsOf(this.#standby)]
    const taskOffsets = idsOf(stores).flatMap(({ subtopologyId, partitions }) =>
      partitions.map((partition) => ({ subtopologyId, partition, offset: partition + this.epoch })),
    )
    return this.ask(API, {
      ...this.#bare(this.epoch),
      ...(this.epoch === 0 ? self : {}),
      ...(all || owned ? { activeTasks, standbyTasks, warmupTasks: [] } : {}),
      ...(this.epoch === 0 || subscription ? { taskOffsets } : {}),
    })
  }

  protected bareHeartbeat(memberEpoch: number): Promise<Answer | null> {
    return this.ask(API, this.#bare(memberEpoch))
  }

  protected assignmentIn(answer: Answer): Promise<ReadonlySet<string>> | null {
    this.#noteStatuses(answer)
    this.#noteEndpoints(answer)
    const { activeTasks, standbyTasks, warmupTasks } = answer
    if (activeTasks === null && standbyTasks === null && warmupTasks === null) return null
    if (activeTasks === null || standbyTasks === null || warmupTasks?.length !== 0) {
      throw new Violation('tasks', `${this.name} gets only some lists, or warm-up tasks`)
    }
    return Promise.resolve(namesOf(activeTasks, standbyTasks))
  }

  protected checkAssigned(assigned: ReadonlySet<string>): void {
    const { plan } = this.process
    const { standby } = rolesOf(assigned)
    const needless = standby.find((task) => plan.standbyReplicas === 0 || !hasStore(plan, task))
    if (needless === undefined) return
    throw new Violation('tasks', `${this.name} is a standby of ${needless}, which needs none`)
  }

  protected hold(assigned: ReadonlySet<string>, askedMs: number): void {
    const { scene } = this.caller
    const { plan, stores } = this.process
    const { active, standby } = rolesOf(assigned)
    if (standby.length > 0) scene.count('standby tasks')
    if (active.some((task) => this.#standby.includes(task))) scene.count('promoted standbys')
    if (standby.some((task) => this.owned.includes(task))) scene.count('demoted tasks')
    for (const task of [...active, ...standby]) if (hasStore(plan, task)) stores.add(task)
    const { name, epoch, processId, isSure } = this
    const others = [...this.process.group].filter((one) => one !== this)
    const next = { name, epoch, processId, isSure, held: [...assigned] }
    checkTasks(next, [next, ...others])
    this.giveUpAllBut(new Set(active))
    this.#standby = standby
    this.take(new Set(active), askedMs)
  }

  protected override confirm(): void {
    checkTasks(this, this.process.group)
    super.confirm()
  }

  protected override fenced(errorCode: number, isExpected?: boolean): void {
    super.fenced(errorCode, isExpected)
    this.#standby = []
  }

  #bare(memberEpoch: number) {
    const { memberId, instanceId } = this
    const endpointInformationEpoch = this.#endpointEpoch
    return { groupId: STREAMS_GROUP, memberId, instanceId, memberEpoch, endpointInformationEpoch }
  }

  /** Kafka Streams ends if a source topic stays missing. Here it waits, as if it were restarted. */
  #noteStatuses({ status }: Answer): void {
    this.statuses = (status ?? []).map(({ statusCode, statusDetail }) => {
      const name = STATUSES.get(statusCode)
      if (name === undefined || (statusCode === 1 && !this.process.plan.isSourceLate)) {
        throw new Violation('status', `${this.name} gets status ${statusCode}: ${statusDetail}`)
      }
      this.caller.scene.count(name)
      return statusDetail
    })
  }

  #noteEndpoints({ endpointInformationEpoch, partitionsByUserEndpoint }: Answer): void {
    this.#endpointEpoch = endpointInformationEpoch
    if (partitionsByUserEndpoint === null) return
    const named = ({ topic, partitions }: { topic: string; partitions: readonly number[] }) =>
      partitions.map((partition) => keyOf({ topic, partition }))
    this.endpoints = partitionsByUserEndpoint.flatMap((one) =>
      [
        ...one.activePartitions.flatMap(named),
        ...one.standbyPartitions.flatMap(named).map(asStandby),
      ].map((task) => `${one.userEndpoint.host}/${task}`),
    )
  }
}
