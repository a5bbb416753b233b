/**
 * Tracks the members of groups by watching their requests, and keeps their sessions alive while
 * time is skipped.
 *
 * A real client cannot keep up while the cluster fast-forwards, and its session would expire. For a
 * member of a classic group, the gateway sends the heartbeats. For members of other groups the
 * gateway must not do that, because the coordinator would respond with assignments and epochs that
 * the client never sees. So the gateway asks the coordinator directly to renew those sessions.
 */
import { partitionName } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import { sleep } from '#foundation/io'
import type { Decoded } from '#kafka/codec'
import { HeartbeatRequest, HeartbeatResponse } from '#kafka/protocol'
import type {
  FetchRequest,
  JoinGroupRequest,
  LeaveGroupRequest,
  ShareFetchRequest,
  ShareGroupHeartbeatRequest,
} from '#kafka/protocol'
import type { ClusterClient } from '#client'
import type { ClientRequest } from '../api/observing.ts'
import type { Stage } from '../stage/stage.ts'
import type { TopicNames } from './request-log.ts'

const HEARTBEAT_MS = 1_000
/** The member epochs with which a member leaves: for good, or as a static member for a while. */
const LEAVES = -1
const PAUSES = -2

interface Session {
  readonly groupId: string
  readonly memberId: string
  readonly sessionMs: number
  /** Starts the session anew. */
  readonly renew: () => void
}

interface Member extends Session {
  readonly clientId: string | null
  /**
   * For each partition, the connections on which the member's client id has fetched it since the
   * member joined, or since a reset. A Fetch does not name its member.
   */
  readonly fetched: Map<string, Set<object>>
  /** The connection and the broker of its last heartbeat. Null if the client has closed it. */
  connection: object | null
  broker: number
  /** When it last sent a heartbeat itself, on the test's clock. */
  heardMs: number
  /** When it or the library last renewed its session, in world time. */
  keptMs: number
}

export interface MembersView {
  readonly topicName: TopicNames
  readonly client: () => ClusterClient
  /** True if the test has cut the clients off from this broker. */
  readonly isCutOff: (brokerId: number) => boolean
  /** The session timeout that the brokers give the members of such a group. */
  readonly sessionMsOf: (kind: 'consumer' | 'share' | 'streams', groupId: string) => number
  readonly renewSession: (groupId: string, memberId: string) => void
}

export class Members {
  readonly #stage: Stage
  readonly #view: MembersView
  readonly #members = new Map<string, Member>()
  /** The longest session timeout that each group's members have asked for. */
  readonly #sessionsMs = new Map<string, number>()
  /** The client ids that have fetched. */
  readonly #readers = new Set<string | null>()
  #isWatching = false

  constructor(stage: Stage, view: MembersView) {
    this.#stage = stage
    this.#view = view
  }

  observe(request: ClientRequest, connection: object): void {
    const { api, body, clientId } = request
    if (api === 'Fetch' || api === 'ShareFetch') this.#readers.add(clientId)
    if (api === 'SyncGroup' || api === 'Heartbeat') this.#heardClassic(request, connection)
    else if (api === 'ConsumerGroupHeartbeat') this.#heardByEpoch('consumer', request, connection)
    else if (api === 'ShareGroupHeartbeat') this.#heardByEpoch('share', request, connection)
    else if (api === 'StreamsGroupHeartbeat') this.#heardByEpoch('streams', request, connection)
    else if (api === 'Fetch') this.#fetched(request, connection)
    else if (api === 'ShareFetch') this.#acquired(request, connection)
    else if (api === 'JoinGroup') {
      const { groupId, sessionTimeoutMs } = body as Decoded<typeof JoinGroupRequest>
      this.#sessionsMs.set(groupId, Math.max(sessionTimeoutMs, this.#sessionsMs.get(groupId) ?? 0))
    } else if (api === 'LeaveGroup') {
      const leave = body as Decoded<typeof LeaveGroupRequest>
      for (const { memberId } of [leave, ...leave.members]) this.#members.delete(memberId)
    }
  }

  clientClosed(connection: object): void {
    for (const member of this.#members.values()) {
      if (member.connection === connection) member.connection = null
    }
  }

  /** On how many connections the member, or another with its client id, has fetched the partition. */
  fetcherCount(memberId: string, partition: TopicPartition): number {
    return this.#members.get(memberId)?.fetched.get(partitionName(partition))?.size ?? 0
  }

  /** The connected members that read: their client has sent a fetch, with or without success. */
  consuming(): Pick<Member, 'groupId' | 'memberId' | 'clientId' | 'fetched'>[] {
    return [...this.#members.values()].filter(
      (it) => this.#readers.has(it.clientId) && this.#isConnected(it),
    )
  }

  forgetFetches(): void {
    for (const { fetched } of this.#members.values()) fetched.clear()
  }

  /** The world time that must pass until all members that are not connected have expired. */
  abandonedSessionMs(): number {
    const gone = [...this.#members.values()].filter((member) => !this.#isConnected(member))
    return Math.max(0, ...gone.map(({ sessionMs }) => sessionMs + HEARTBEAT_MS))
  }

  #heardClassic(request: ClientRequest, connection: object): void {
    // A SyncGroup request has all the fields of a heartbeat.
    const heartbeat = request.body as Decoded<typeof HeartbeatRequest>
    const { memberId, groupId } = heartbeat
    const sessionMs = this.#sessionsMs.get(groupId) ?? 0
    const renew = (): void => void this.#sendHeartbeat(heartbeat)
    this.#heard({ groupId, memberId, sessionMs, renew }, request, connection)
  }

  #heardByEpoch(
    kind: 'consumer' | 'share' | 'streams',
    request: ClientRequest,
    connection: object,
  ): void {
    const body = request.body as Decoded<typeof ShareGroupHeartbeatRequest>
    const { groupId, memberId, memberEpoch } = body
    // With version 0 a member has no id until the coordinator has answered.
    if (memberId === '') return
    if (memberEpoch === LEAVES) return void this.#members.delete(memberId)
    const sessionMs = this.#view.sessionMsOf(kind, groupId)
    const renew = (): void => this.#view.renewSession(groupId, memberId)
    this.#heard(
      { groupId, memberId, sessionMs, renew },
      request,
      memberEpoch === PAUSES ? null : connection,
    )
  }

  #heard(session: Session, { clientId, broker }: ClientRequest, connection: object | null): void {
    const { memberId } = session
    const fetched = this.#members.get(memberId)?.fetched ?? new Map<string, Set<object>>()
    const heardMs = this.#stage.testClock.monotonicMs()
    const keptMs = this.#stage.world.nowMs
    this.#members.set(memberId, {
      ...session,
      clientId,
      fetched,
      connection,
      broker,
      heardMs,
      keptMs,
    })
    if (!this.#isWatching) void this.#watch()
  }

  #acquired({ body }: ClientRequest, connection: object): void {
    const { memberId, topics } = body as Decoded<typeof ShareFetchRequest>
    const member = this.#members.get(memberId ?? '')
    if (member === undefined) return
    for (const { topicId, partitions } of topics) {
      const topic = this.#view.topicName(topicId) ?? ''
      for (const { partitionIndex } of partitions)
        noteFetch(member, partitionName(topic, partitionIndex), connection)
    }
  }

  #fetched({ clientId, body }: ClientRequest, connection: object): void {
    const { topics } = body as Decoded<typeof FetchRequest>
    const members = [...this.#members.values()].filter((it) => it.clientId === clientId)
    const names = topics.flatMap(({ topic: name, topicId, partitions }) => {
      const topic = name || (this.#view.topicName(topicId) ?? '')
      return partitions.map(({ partition }) => partitionName(topic, partition))
    })
    for (const member of members) for (const name of names) noteFetch(member, name, connection)
  }

  #isConnected({ connection, broker, heardMs, sessionMs }: Member): boolean {
    const silentMs = this.#stage.testClock.monotonicMs() - heardMs
    return connection !== null && silentMs < sessionMs && !this.#view.isCutOff(broker)
  }

  async #watch(): Promise<void> {
    const { io, world, pacer, isSimulation } = this.#stage
    this.#isWatching = true
    while (this.#members.size > 0) {
      await sleep(io.clock, HEARTBEAT_MS)
      for (const [id, member] of this.#members) {
        // A new coordinator restarts the session, so remember the member for longer than one.
        if (world.nowMs - member.keptMs > 2 * member.sessionMs) this.#members.delete(id)
        else if (pacer.isFast && !isSimulation && this.#isConnected(member)) {
          member.keptMs = world.nowMs
          member.renew()
        }
      }
    }
    this.#isWatching = false
  }

  async #sendHeartbeat(heartbeat: Decoded<typeof HeartbeatRequest>): Promise<void> {
    const client = this.#view.client()
    try {
      const coordinator = await client.coordinator(heartbeat.groupId)
      await coordinator.send(HeartbeatRequest, HeartbeatResponse, heartbeat)
    } catch {
      // The group has no coordinator now. The next round tries again.
    } finally {
      await client.close()
    }
  }
}

function noteFetch({ fetched }: Member, partition: string, connection: object): void {
  fetched.set(partition, (fetched.get(partition) ?? new Set<object>()).add(connection))
}
