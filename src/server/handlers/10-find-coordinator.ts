/**
 * FindCoordinator (10): which broker serves a group or a transactional id. Until version 3 one key,
 * from 4 on many, each with its own error (KIP-699).
 */
import { endpointOf, OFFSETS_TOPIC, TRANSACTIONS_TOPIC } from '../../metadata/index.ts'
import {
  errorCodes,
  errorMessage,
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from '../../protocol/index.ts'
import type { Draft } from '../../wire/index.ts'
import type { Broker } from '../services.ts'
import { defineHandler } from '../handler.ts'
import { Pace } from '../connections/turns.ts'

type Coordinator = NonNullable<Draft<typeof FindCoordinatorResponse>['coordinators']>[number]

export const GROUP = 0
export const TRANSACTION = 1
/** From this version on, a request has many keys and each gets its own error code. */
export const BATCHED_SINCE = 4

export const findCoordinator = defineHandler(FindCoordinatorRequest, FindCoordinatorResponse, {
  async handle(broker, request, { apiVersion, session, turns }) {
    const keys = apiVersion >= BATCHED_SINCE ? request.coordinatorKeys : [request.key]
    const coordinators = await new Pace(turns).map(keys, (key) =>
      find(broker, request.keyType, key, session.listenerName),
    )
    if (apiVersion >= BATCHED_SINCE) return { coordinators }
    const [only] = coordinators
    return { ...only }
  },
})

async function find(
  broker: Broker,
  keyType: number,
  key: string,
  listenerName: string,
): Promise<Coordinator> {
  if (keyType !== GROUP && keyType !== TRANSACTION) {
    const message = `Highwater has coordinators only for consumer groups and transactions, not for key type ${keyType}`
    return refusal(key, errorCodes.INVALID_REQUEST, message)
  }
  const [topic, { shards }] =
    keyType === GROUP ? [OFFSETS_TOPIC, broker.groups] : [TRANSACTIONS_TOPIC, broker.transactions]
  if (broker.image().topics.byName(topic) === undefined) {
    const errorCode = await broker.controller.ensureTopic(topic)
    if (errorCode !== 0) {
      const message = `Cannot create ${topic}: ${errorMessage(errorCode)}`
      return refusal(key, errorCodes.COORDINATOR_NOT_AVAILABLE, message)
    }
  }
  const image = broker.image()
  const partition = image.topics.byName(topic)?.partitions[shards.partitionFor(key)]
  const node = partition === undefined ? undefined : image.cluster.broker(partition.leader)
  const endpoint = node === undefined || node.fenced ? undefined : endpointOf(node, listenerName)
  if (
    node === undefined ||
    endpoint === undefined ||
    broker.isLost(node.id) ||
    shards.isInDoubt(key)
  )
    return refusal(key, errorCodes.COORDINATOR_NOT_AVAILABLE)
  const { host, port } = endpoint
  return { key, nodeId: node.id, host, port, errorCode: 0, errorMessage: null }
}

function refusal(key: string, errorCode: number, message = errorMessage(errorCode)): Coordinator {
  return { key, nodeId: -1, host: '', port: -1, errorCode, errorMessage: message }
}
