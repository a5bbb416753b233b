/** AppendAtEnd: appends a batch only if the sender has read the whole log. */
import { appendAtEnd as serve } from '../../leading/index.ts'
import { SCHEMAS_TOPIC } from '../../metadata/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import { AppendAtEndApi } from '../../protocol/own/index.ts'
import { defineHandler } from '../handler.ts'
import { checkTopic, topicName } from '../rights.ts'
import { isInternalTopic } from '../topic-names.ts'

export const appendAtEnd = defineHandler(AppendAtEndApi, {
  rights(request, guard) {
    // The registries of the nodes need no ACLs on their own topic.
    const isRegistry =
      topicName(guard, request) === SCHEMAS_TOPIC && guard.access.has('CLUSTER_ACTION', 'CLUSTER')
    if (isRegistry) return guard.serve(request)
    const writes = request.batch !== null || request.writerEpoch >= 0
    const errorCode =
      (writes ? checkTopic(guard, 'WRITE', request) : 0) || checkTopic(guard, 'READ', request)
    return errorCode === 0 ? guard.serve(request) : guard.refuse(request, errorCode)
  },
  handle(broker, request) {
    const name = broker.image().topics.byId(request.topicId)?.name ?? ''
    if (!isInternalTopic(name)) return serve(broker, request)
    const why = `Cannot append to ${name}: only its coordinator writes it`
    return AppendAtEndApi.refuse(request, errorCodes.INVALID_TOPIC_EXCEPTION, why)
  },
})
