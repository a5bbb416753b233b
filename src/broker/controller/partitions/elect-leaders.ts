/**
 * ElectLeaders, and the elections that the controller holds from time to time
 * (ReplicationControlManager in Apache Kafka, KIP-460).
 */
import type { Uuid } from '#foundation/base'
import { isDirectoryOnline, topicSettings } from '#kafka/metadata'
import type {
  BrokerSettings,
  MetadataImage,
  MetadataRecord,
  PartitionImage,
  TopicImage,
} from '#kafka/metadata'
import { ElectLeadersApi, errorCodes, errorMessage } from '#kafka/protocol'
import type { ElectLeadersRequest, ElectLeadersResponse } from '#kafka/protocol'
import { errorFields, noError } from '../decision.ts'
import type { ApiError, ControllerContext, Decision, RequestOf, ResponseOf } from '../decision.ts'
import type { ElectionKind } from './elections.ts'
import { changePartition } from './partition-change.ts'
import type { PartitionRules } from './partition-change.ts'
import { rulesByTopic } from './topic-rules.ts'

type Request = RequestOf<typeof ElectLeadersRequest>
type Response = ResponseOf<typeof ElectLeadersResponse>
type Kind = 'preferred' | 'unclean'

/** Maximum number of elections in one periodic round. */
export const ELECTIONS_PER_ROUND = 1000

const kinds: ReadonlyMap<number, Kind> = new Map([
  [0, 'preferred'],
  [1, 'unclean'],
])

export function electLeaders(
  image: MetadataImage,
  request: Request,
  { broker }: ControllerContext,
): Decision<Response> {
  const kind = kinds.get(request.electionType)
  if (kind === undefined) {
    return { records: [], response: ElectLeadersApi.refuse(request, errorCodes.INVALID_REQUEST) }
  }
  const records: MetadataRecord[] = []
  const results: Response['replicaElectionResults'][number][] = []
  const { topicPartitions } = request
  const rulesOf = rulesByTopic(image, broker, { election: kind })
  for (const { topic: name, partitions } of topicPartitions ?? allPartitions(image)) {
    const topic = image.topics.byName(name)
    const partitionResult = partitions.flatMap((partitionId) => {
      const elected = electOne(image, topic, name, partitionId, kind, rulesOf)
      if ('type' in elected) records.push(elected)
      const error = 'type' in elected ? noError : elected
      // A request for all partitions gets results only for those that needed an election.
      const isSilent = topicPartitions === null && error.code === errorCodes.ELECTION_NOT_NEEDED
      return isSilent ? [] : [{ partitionId, ...errorFields(error) }]
    })
    results.push({ topic: name, partitionResult })
  }
  const response = { errorCode: errorCodes.NONE, replicaElectionResults: results }
  return { records, response, divisible: true }
}

function* allPartitions({ topics }: MetadataImage): Generator<{
  readonly topic: string
  readonly partitions: readonly number[]
}> {
  for (const { name, partitions } of topics) {
    yield { topic: name, partitions: partitions.map(({ index }) => index) }
  }
}

function electOne(
  image: MetadataImage,
  topic: TopicImage | undefined,
  name: string,
  partitionId: number,
  kind: Kind,
  rulesOf: ReturnType<typeof rulesByTopic>,
): MetadataRecord | ApiError {
  const before = topic?.partitions[partitionId]
  if (topic === undefined || before === undefined) {
    const message = topic === undefined ? `No such topic as ${name}` : 'No such partition'
    return { code: errorCodes.UNKNOWN_TOPIC_OR_PARTITION, message }
  }
  const isNeeded = kind === 'preferred' ? before.leader !== before.replicas[0] : before.leader < 0
  if (!isNeeded) return apiError(errorCodes.ELECTION_NOT_NEEDED)
  const rules = rulesOf(topic)
  const record =
    changePartition(topic.id, before, {}, rules) ??
    (kind === 'unclean' ? restartEmpty(image, topic.id, before, rules) : null)
  if (record !== null) return record
  return apiError(
    kind === 'preferred'
      ? errorCodes.PREFERRED_LEADER_NOT_AVAILABLE
      : errorCodes.ELIGIBLE_LEADERS_NOT_AVAILABLE,
  )
}

/**
 * Restarts a partition empty when all its in-sync and eligible replicas have returned without their
 * disks. Only an explicit unclean election does this. Until then the partition has no leader, so
 * the loss stays visible.
 */
function restartEmpty(
  { cluster }: MetadataImage,
  topicId: Uuid,
  before: PartitionImage,
  rules: PartitionRules,
): MetadataRecord | null {
  const holders = [...before.isr, ...before.elr]
  const [first] = holders
  const hasLostDisk = (id: number): boolean =>
    cluster.isActive(id) && !isDirectoryOnline(cluster, before, id)
  if (first === undefined || !holders.every(hasLostDisk)) return null
  const directories = new Map([[first, rules.defaultDirectory(first)]])
  return changePartition(topicId, before, { isr: [], directories, uncleanShutdown: first }, rules)
}

function apiError(code: number): ApiError {
  return { code, message: errorMessage(code) }
}

/**
 * Gives leadership back to preferred replicas that are in sync (`auto.leader.rebalance.enable`).
 * The response is true if another round is needed.
 */
export function electPreferredLeaders(
  image: MetadataImage,
  { broker }: ControllerContext,
): Decision<boolean> {
  return round(image, broker, 'preferred', ({ leader, replicas }) => leader !== replicas[0])
}

/**
 * Elects leaders for leaderless partitions that have a valid candidate. Such partitions remain when
 * a full disk or a controller failover interrupts a decision. The response is true if another round
 * is needed.
 */
export function electMissingLeaders(
  image: MetadataImage,
  { broker }: ControllerContext,
): Decision<boolean> {
  const isActive = (id: number): boolean => image.cluster.isActive(id)
  return round(image, broker, 'online', ({ leader, isr, elr, lastKnownElr }) => {
    if (leader >= 0) return false
    return isr.some(isActive) || elr.some(isActive) || lastKnownElr.some(isActive)
  })
}

/**
 * Elects leaders for leaderless partitions whose topic allows unclean elections. The response is
 * true if another round is needed.
 */
export function electUncleanLeaders(
  image: MetadataImage,
  { broker }: ControllerContext,
): Decision<boolean> {
  return round(image, broker, 'unclean', ({ leader }) => leader < 0)
}

function round(
  image: MetadataImage,
  settings: BrokerSettings,
  election: ElectionKind,
  concerns: (partition: TopicImage['partitions'][number]) => boolean,
): Decision<boolean> {
  const records: MetadataRecord[] = []
  const rulesOf = rulesByTopic(image, settings, { election })
  for (const topic of image.topics) {
    const concerned = topic.partitions.filter(concerns)
    if (concerned.length === 0) continue
    const { uncleanLeaderElection } = topicSettings(image.configs.ofTopic(topic.name), settings)
    if (election === 'unclean' && !uncleanLeaderElection) continue
    for (const partition of concerned) {
      const record = changePartition(topic.id, partition, {}, rulesOf(topic))
      if (record !== null) records.push(record)
      if (records.length === ELECTIONS_PER_ROUND) return { records, response: true }
    }
  }
  return { records, response: false, divisible: true }
}
