/** A stream thread without Kafka Streams. It sends heartbeats when told, and reads nothing. */
import type { Decoded, Draft } from '#kafka/codec'
import { StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse } from '#kafka/protocol'
import { checkError } from '#client'
import type { ClusterClient } from '#client'
import { askCoordinator } from '#client/admin'

type Request = Draft<typeof StreamsGroupHeartbeatRequest>
type Answer = Decoded<typeof StreamsGroupHeartbeatResponse>

/** With these a group assigns at once, and keeps members that are silent. */
export const promptStreams = {
  'group.streams.initial.rebalance.delay.ms': '0',
  'group.streams.assignment.interval.ms': '0',
  'group.streams.session.timeout.ms': '600000',
  'group.streams.max.session.timeout.ms': '600000',
}

/** Subtopology 0 repartitions the sources, and 1 counts in a store. */
export function countingTopology(app: string, sourceTopics: string[], replicationFactor = 0) {
  const topic = (name: string, policy: string) => ({
    name: `${app}-${name}`,
    partitions: 0,
    replicationFactor,
    topicConfigs: [{ key: 'cleanup.policy', value: policy }],
  })
  const none = {
    sourceTopics: [],
    sourceTopicRegex: [],
    stateChangelogTopics: [],
    repartitionSinkTopics: [],
    repartitionSourceTopics: [],
    copartitionGroups: [],
  }
  const subtopologies = [
    { ...none, subtopologyId: '0', sourceTopics, repartitionSinkTopics: [`${app}-repartition`] },
    {
      ...none,
      subtopologyId: '1',
      repartitionSourceTopics: [topic('repartition', 'delete')],
      stateChangelogTopics: [topic('changelog', 'compact')],
    },
  ]
  return { epoch: 0, subtopologies }
}

/** The first heartbeat of a member, which is a process of its own. */
export function streamsJoin(groupId: string, memberId: string, topology: Request['topology']) {
  const tasks = { activeTasks: [], standbyTasks: [], warmupTasks: [] }
  const member = { processId: `process-${memberId}`, rebalanceTimeoutMs: 600_000 }
  const epochs = { memberEpoch: 0, endpointInformationEpoch: -1 }
  return { groupId, memberId, topology, ...tasks, ...member, ...epochs }
}

export class StreamThread {
  readonly #client: ClusterClient
  #next: Request

  constructor(client: ClusterClient, join: Request) {
    this.#client = client
    this.#next = join
  }

  /** Confirms the tasks of the last answer. Throws KafkaError. */
  async beat(changes: Partial<Request> = {}): Promise<Answer> {
    const request = { ...this.#next, ...changes }
    const { groupId, memberId } = request
    const answer = await askCoordinator(this.#client, groupId, async (node) => {
      const it = await node.send(
        StreamsGroupHeartbeatRequest,
        StreamsGroupHeartbeatResponse,
        request,
      )
      checkError(it.errorCode, 'send a heartbeat', it.errorMessage)
      return it
    })
    const { activeTasks, standbyTasks, warmupTasks } = answer.activeTasks ? answer : request
    const { memberEpoch, endpointInformationEpoch } = answer
    const tasks = { activeTasks, standbyTasks, warmupTasks }
    this.#next = { groupId, memberId, memberEpoch, endpointInformationEpoch, ...tasks }
    return answer
  }

  /** Sends heartbeats until it has an active task. */
  async work(pause: () => Promise<unknown>): Promise<this> {
    for (let count = 0; count < 1_000; count++) {
      await this.beat()
      if (this.#next.activeTasks?.length) return this
      await pause()
    }
    throw new Error(`Member ${this.#next.memberId} has got no task`)
  }

  leave(): Promise<Answer> {
    return this.beat({ memberEpoch: -1 })
  }
}
