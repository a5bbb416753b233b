/**
 * Creates the repartition and changelog topics that a streams group lacks, whatever
 * `auto.create.topics.enable` says. It acts as if the member had sent CreateTopics, so the member's
 * ACLs and quota apply. The heartbeat does not wait for that: a later one reports a failure.
 *
 * Rules: kafka.server.AutoTopicCreationManager (`createStreamsInternalTopics`).
 */
import { contain } from '#foundation/io'
import type { Decoded, Draft } from '#kafka/codec'
import { groupSettings } from '#kafka/metadata'
import { errorCodes, errorName } from '#kafka/protocol'
import type { CreateTopicsRequest, CreateTopicsResponse } from '#kafka/protocol'
import { waitForTopicMetadata } from '../created-topics.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'
import { createTopics } from './topics.ts'

interface MissingTopic {
  readonly name: string
  readonly partitions: number
  /** 0: the broker's default. */
  readonly replicationFactor: number
  readonly topicConfigs: ReadonlyArray<{ readonly key: string; readonly value: string }>
}

interface Attempt {
  /** Why the last finished attempt has failed. */
  readonly failure: string | null
  /** On the monotonic clock. Infinity while an attempt runs. */
  readonly retryAtMs: number
}

const CREATE_TOPICS_VERSION = 7
const TIMEOUT_MS = 30_000
/** The controller takes no more in one request. Later heartbeats ask for the rest. */
const PARTITIONS_PER_ATTEMPT = 10_000
/** A broker forgets the oldest failures beyond this, which only makes it try sooner. */
const ATTEMPTS_MAX = 1_000

/** By principal and group, so that a member without permissions holds up no other. */
const attemptsByBroker = new WeakMap<Broker, Map<string, Attempt>>()

/**
 * Starts an attempt, unless one runs, or one has failed within the last two heartbeat intervals.
 * Returns why the last one has failed, or null.
 */
export function createInternalTopics(
  broker: Broker,
  groupId: string,
  topics: readonly MissingTopic[],
  context: RequestContext,
): string | null {
  const { clock, telemetry } = broker.io
  const attempts = attemptsByBroker.getOrInsertComputed(broker, () => new Map<string, Attempt>())
  const key = JSON.stringify([context.session.principal, groupId])
  const { failure = null, retryAtMs = -Infinity } = attempts.get(key) ?? {}
  if (clock.monotonicMs() < retryAtMs) return failure
  attempts.set(key, { failure, retryAtMs: Infinity })

  const attempt = async (): Promise<void> => {
    const why = await create(broker, topics, context)
    attempts.delete(key)
    if (why === null) return
    const settings = groupSettings(broker.image(), broker.brokerSettings(), groupId)
    const pauseMs = 2 * settings.get('streams.heartbeat.interval.ms')
    attempts.set(key, { failure: why, retryAtMs: clock.monotonicMs() + pauseMs })
    const [oldest = key] = attempts.keys()
    if (attempts.size > ATTEMPTS_MAX) attempts.delete(oldest)
  }
  contain(telemetry, 'the creation of internal topics', attempt, () => attempts.delete(key))
  return failure
}

/** Resolves with null if no topic was refused, otherwise with the reason for the first. */
async function create(
  broker: Broker,
  missing: readonly MissingTopic[],
  context: RequestContext,
): Promise<string | null> {
  let partitionCount = 0
  const topics = missing
    .filter(({ partitions }, index) => {
      partitionCount += partitions
      return index === 0 || partitionCount <= PARTITIONS_PER_ATTEMPT
    })
    .map(({ name, partitions, replicationFactor, topicConfigs }) => ({
      name,
      numPartitions: partitions,
      replicationFactor: replicationFactor === 0 ? -1 : replicationFactor,
      assignments: [],
      configs: topicConfigs.map(({ key, value }) => ({ name: key, value })),
    }))
  const request: Decoded<typeof CreateTopicsRequest> = {
    topics,
    timeoutMs: TIMEOUT_MS,
    validateOnly: false,
  }
  const asMember = { ...context, apiVersion: CREATE_TOPICS_VERSION }
  const response = await createTopics.handle(broker, request, asMember)
  const refused = (response as Draft<typeof CreateTopicsResponse>).topics.filter(
    ({ errorCode }) => errorCode !== 0 && errorCode !== errorCodes.TOPIC_ALREADY_EXISTS,
  )
  const [first] = refused
  if (first === undefined) {
    // Until then each heartbeat would ask for them again.
    await waitForTopicMetadata(
      broker,
      topics.map(({ name }) => name),
    )
    return null
  }
  const others = refused.length > 1 ? ` and ${refused.length - 1} more` : ''
  const why = first.errorMessage ?? errorName(first.errorCode)
  return `cannot create ${first.name}${others}: ${why}`
}
