/** Gives the user advice when a cluster does not support one of the newer kinds of groups. */
import type { Message } from '#kafka/codec'
import { errorCodes } from '#kafka/protocol'
import type { NodeConnection } from '#kafka/rpc'
import { checkError, KafkaError } from '../errors.ts'

const KINDS = {
  consumer: { name: 'the consumer group protocol', feature: 'group.version' },
  share: { name: 'share groups', feature: 'share.version' },
} as const

export type NewGroupKind = keyof typeof KINDS

/** Throws KafkaError UNSUPPORTED_VERSION if the node does not know the request. */
export function mustServe(
  node: NodeConnection,
  request: Message<unknown, never>,
  kind: NewGroupKind,
  action: string,
): void {
  if (node.versionOf(request) !== null) return
  const why = `The node at ${node.host}:${node.port} is too old for ${KINDS[kind].name}.`
  throw new KafkaError(errorCodes.UNSUPPORTED_VERSION, action, why)
}

/** All that Apache Kafka says when a kind is turned off (`Errors.UNSUPPORTED_VERSION`). */
const STOCK_MESSAGE = 'The version of API is not supported.'

/** Like {@link checkError}, with advice if the kind is turned off and the node names no reason. */
export function checkGroupFeature(
  errorCode: number,
  kind: NewGroupKind,
  action: string,
  detail: string | null | undefined,
): void {
  const { name, feature } = KINDS[kind]
  const advice = `The cluster has not turned on ${name}: run 'highwater feature upgrade ${feature}=1'.`
  const isUnexplained =
    errorCode === errorCodes.UNSUPPORTED_VERSION && (!detail || detail === STOCK_MESSAGE)
  checkError(errorCode, action, isUnexplained ? advice : detail)
}
