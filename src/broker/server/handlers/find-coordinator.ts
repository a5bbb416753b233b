/**
 * FindCoordinator (10): which broker serves a group, a transactional id or a share-partition. Up to
 * version 3 a request has one key. From version 4 on it has many, each with its own error code
 * (KIP-699).
 */
import { Yielder } from '#foundation/io'
import type { Draft } from '#kafka/codec'
import { coordinatorTopics, endpointOf } from '#kafka/metadata'
import { errorCodes, errorMessage, FindCoordinatorApi } from '#kafka/protocol'
import type { FindCoordinatorResponse } from '#kafka/protocol'
import type { Access } from '#kafka/security/acls'
import { serveAuthorizedItems } from '../authorization.ts'
import { LeadershipUnconfirmedError } from '../connections/leadership-unconfirmed.ts'
import { defineHandler } from '../handler.ts'
import type { RequestContext } from '../handler.ts'
import type { Broker } from '../services.ts'

type Coordinator = NonNullable<Draft<typeof FindCoordinatorResponse>['coordinators']>[number]

const GROUP = coordinatorTopics.group.keyType
const TRANSACTION = coordinatorTopics['transactional id'].keyType
const SHARE = coordinatorTopics['share partition'].keyType
const SHARE_SINCE = 6
const SHARE_KEY = /.:[\w-]{22}:\d{1,10}$/s
const INVALID_SHARE_KEY_MESSAGE = `Key type ${SHARE} needs version ${SHARE_SINCE}, and a key such as group:topicId:partition`
/** From this version on, a request has many keys and each gets its own error code. */
const BATCHED_SINCE = 4
/** The highest version that librdkafka 2.16 sends. */
const LIBRDKAFKA_VERSION = 2

export const findCoordinator = defineHandler(FindCoordinatorApi, {
  coalescesIdenticalRequests: true,
  authorize(request, authContext) {
    const check = (key: string): number => authorizeKey(authContext.access, request.keyType, key)
    if (authContext.apiVersion >= BATCHED_SINCE) {
      return serveAuthorizedItems(request, authContext, ['coordinatorKeys', 'coordinators'], check)
    }
    const errorCode = check(request.key)
    return errorCode === 0
      ? authContext.runHandler(request)
      : authContext.refuse(request, errorCode)
  },
  async handle(broker, request, context) {
    const { apiVersion, scheduler } = context
    // After COORDINATOR_NOT_AVAILABLE, librdkafka's producer asks the same node twice more, and then
    // hangs: see `connections/hung-producers.ts`. After a disconnect it asks another node.
    const mayHang = apiVersion === LIBRDKAFKA_VERSION && request.keyType === GROUP
    if (mayHang && broker.groups.isLeadershipUnconfirmed(request.key))
      throw new LeadershipUnconfirmedError("A client asks for a group's coordinator")
    const keys = apiVersion >= BATCHED_SINCE ? request.coordinatorKeys : [request.key]
    const coordinators = await new Yielder(scheduler).map(keys, (key) =>
      request.keyType === SHARE && (apiVersion < SHARE_SINCE || !SHARE_KEY.test(key))
        ? errorResponse(key, errorCodes.INVALID_REQUEST, INVALID_SHARE_KEY_MESSAGE)
        : lookUpCoordinator(broker, request.keyType, key, context),
    )
    if (apiVersion >= BATCHED_SINCE) return { coordinators }
    const [coordinator] = coordinators
    return { ...coordinator }
  },
})

function authorizeKey(access: Access, keyType: number, key: string): number {
  if (keyType === GROUP) return access.check('DESCRIBE', 'GROUP', key)
  if (keyType === TRANSACTION) return access.check('DESCRIBE', 'TRANSACTIONAL_ID', key)
  return access.check('CLUSTER_ACTION', 'CLUSTER')
}

async function lookUpCoordinator(
  broker: Broker,
  keyType: number,
  key: string,
  context: RequestContext,
): Promise<Coordinator> {
  const { listenerName } = context.session
  const coordinator = broker.coordinators.find(({ topic }) => topic.keyType === keyType)
  if (coordinator === undefined) {
    const message = `Highwater has coordinators only for groups, transactions and share-partitions, not for key type ${keyType}`
    return errorResponse(key, errorCodes.INVALID_REQUEST, message)
  }
  const topic = coordinator.topic.name
  if (broker.image().topics.byName(topic) === undefined) {
    const errorCode = await broker.controller.ensureTopic(topic, { causedBy: context })
    if (errorCode !== 0) {
      const reason =
        errorCode === errorCodes.INVALID_REPLICATION_FACTOR
          ? `there are fewer brokers than ${coordinator.topic.replicationKey}.`
          : errorMessage(errorCode)
      const message = `Cannot create ${topic}: ${reason}`
      return errorResponse(key, errorCodes.COORDINATOR_NOT_AVAILABLE, message)
    }
  }
  const image = broker.image()
  const partition = image.topics.byName(topic)?.partitions[coordinator.partitionFor(key)]
  const node = partition === undefined ? undefined : image.cluster.broker(partition.leader)
  const endpoint = node === undefined || node.fenced ? undefined : endpointOf(node, listenerName)
  // Do not send clients to a broker to which our connection has just broken, nor to this broker if
  // it may have been replaced as the coordinator.
  if (
    node === undefined ||
    endpoint === undefined ||
    broker.isUnreachable(node.id) ||
    coordinator.isLeadershipUnconfirmed(key)
  )
    return errorResponse(key, errorCodes.COORDINATOR_NOT_AVAILABLE)
  const { host, port } = endpoint
  return { key, nodeId: node.id, host, port, errorCode: 0, errorMessage: null }
}

function errorResponse(
  key: string,
  errorCode: number,
  message = errorMessage(errorCode),
): Coordinator {
  return { key, nodeId: -1, host: '', port: -1, errorCode, errorMessage: message }
}
