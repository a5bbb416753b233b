/**
 * AppendAtEnd, a private API of Highwater: a compare-and-swap append, which succeeds only if the
 * log ends at the offset up to which the sender has read.
 */
import { SCHEMAS_TOPIC } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { AppendAtEndApi } from '#kafka/protocol/extensions'
import { appendAtEnd as appendIfAtEnd } from '#broker/partition-leader'
import { authorizeTopicByNameOrId, resolveTopicName } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import { isInternalTopic } from '../topic-names.ts'

export const appendAtEnd = defineHandler(AppendAtEndApi, {
  authorize(request, authContext) {
    // The built-in schema registry runs with the node's principal, and needs no ACLs on its own
    // topic.
    const isRegistry =
      resolveTopicName(authContext, request) === SCHEMAS_TOPIC &&
      authContext.access.isAuthorizedUnaudited('CLUSTER_ACTION', 'CLUSTER')
    if (isRegistry) return authContext.runHandler(request)
    // A writer epoch fences earlier writers, so it requires WRITE even without a batch.
    const isWrite = request.batch !== null || request.writerEpoch >= 0
    const errorCode =
      (isWrite ? authorizeTopicByNameOrId(authContext, 'WRITE', request) : 0) ||
      authorizeTopicByNameOrId(authContext, 'READ', request)
    return errorCode === 0
      ? authContext.runHandler(request)
      : authContext.refuse(request, errorCode)
  },
  handle(broker, request, { memory, order }) {
    // The logs of a program share connections, and their commits share a flush. A sender that needs
    // an order waits for each answer. One that reads records needs memory, one response at a time.
    if (!request.wantsRecords) order.allowNextRequest()
    const name = broker.image().topics.byId(request.topicId)?.name ?? ''
    if (!isInternalTopic(name)) return appendIfAtEnd(broker, request, memory)
    const message = `Cannot append to ${name}: only its coordinator may write to it`
    return AppendAtEndApi.refuse(request, errorCodes.INVALID_TOPIC_EXCEPTION, message)
  },
})
