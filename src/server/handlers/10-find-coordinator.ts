/**
 * FindCoordinator (10): which broker serves a group. Until version 3 one key, from 4 on many, each
 * with its own error (KIP-699).
 */
import { endpointOf } from '../../metadata/index.ts'
import {
  errorCodes,
  errorMessage,
  FindCoordinatorRequest,
  FindCoordinatorResponse,
} from '../../protocol/index.ts'
import type { Draft } from '../../wire/index.ts'
import type { Broker } from '../services.ts'
import { defineHandler } from '../handler.ts'
import { OFFSETS_TOPIC } from '../topic-lookup.ts'
import { Pace } from '../connections/turns.ts'

type Coordinator = NonNullable<Draft<typeof FindCoordinatorResponse>['coordinators']>[number]

const GROUP = 0
const TRANSACTION = 1
/** From this version on, a request has many keys and each gets its own error code. */
const BATCHED_SINCE = 4

export const findCoordinator = defineHandler(FindCoordinatorRequest, FindCoordinatorResponse, {
  async handle(broker, request, { apiVersion, listenerName, turns }) {
    const keys = apiVersion >= BATCHED_SINCE ? request.coordinatorKeys : [request.key]
    const coordinators = await new Pace(turns).map(keys, (key) =>
      request.keyType === GROUP
        ? find(broker, key, listenerName)
        : refuseKeyType(key, request.keyType, apiVersion),
    )
    if (apiVersion >= BATCHED_SINCE) return { coordinators }
    const [only] = coordinators
    return { ...only }
  },
})

async function find(broker: Broker, key: string, listenerName: string): Promise<Coordinator> {
  if (broker.image().topics.byName(OFFSETS_TOPIC) === undefined) {
    const errorCode = await broker.controller.ensureTopic(OFFSETS_TOPIC)
    if (errorCode !== 0) return refusal(key, errorCodes.COORDINATOR_NOT_AVAILABLE)
  }
  const image = broker.image()
  const partition =
    image.topics.byName(OFFSETS_TOPIC)?.partitions[broker.groups.shards.partitionFor(key)]
  const node = partition === undefined ? undefined : image.cluster.broker(partition.leader)
  const endpoint = node === undefined || node.fenced ? undefined : endpointOf(node, listenerName)
  if (node === undefined || endpoint === undefined || broker.isLost(node.id))
    return refusal(key, errorCodes.COORDINATOR_NOT_AVAILABLE)
  const { host, port } = endpoint
  return { key, nodeId: node.id, host, port, errorCode: 0, errorMessage: null }
}

/** Chooses the error code with which a client gives up and shows our message. */
function refuseKeyType(key: string, keyType: number, apiVersion: number): Coordinator {
  if (keyType !== TRANSACTION) {
    const message = `Highwater has coordinators only for consumer groups, not for key type ${keyType}`
    return refusal(key, errorCodes.INVALID_REQUEST, message)
  }
  // librdkafka, which does not use the batched versions, retries everything but an authorization
  // error (rdkafka_txnmgr.c). The Java client would hide the message of that error.
  const errorCode =
    apiVersion < BATCHED_SINCE
      ? errorCodes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED
      : errorCodes.INVALID_REQUEST
  return refusal(key, errorCode, 'Highwater does not support transactions: remove transactional.id')
}

function refusal(key: string, errorCode: number, message = errorMessage(errorCode)): Coordinator {
  return { key, nodeId: -1, host: '', port: -1, errorCode, errorMessage: message }
}
