/** The APIs that create, delete and grow topics. The controller decides them; here are their rights. */
import { controllerRequests, topicNameProblem } from '../../controller/index.ts'
import { errorCodes, errorMessage } from '../../protocol/index.ts'
import type { CreateTopicsResponse } from '../../protocol/index.ts'
import type { Access } from '../../security/acls/index.ts'
import type { Draft } from '../../wire/index.ts'
import { TOPIC_CONFIG_ELEMENTS } from '../response-sizes.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { askWithinQuota } from '../quotas/mutations.ts'
import { createTopic, serveAllowed, topicName } from '../rights.ts'
import type { AuthorizationContext, NamedTopic } from '../rights.ts'
import type { NodeServices } from '../services.ts'
import { decided } from './controller-requests.ts'

type Created = Draft<typeof CreateTopicsResponse>['topics'][number]

const REFUSED = errorCodes.TOPIC_AUTHORIZATION_FAILED

export const topicHandlers: readonly Handler<NodeServices>[] = [
  defineHandler(controllerRequests.createTopics, {
    responseElements: (_services, { topics }) => topics.length * TOPIC_CONFIG_ELEMENTS,
    async rights(request, guard) {
      const { access } = guard
      const response = await serveAllowed(request, guard, ['topics', 'topics'], ({ name }) =>
        createTopic(access, name),
      )
      return { ...response, topics: response.topics.map((it) => visiblePart(access, it)) }
    },
    async handle(node: NodeServices, request, context) {
      const response = await askWithinQuota(node, controllerRequests.createTopics, request, context)
      return { ...response, topics: retriableIfLeaving(node, response.topics) }
    },
  }),

  decided(controllerRequests.deleteTopics, async (request, guard) => {
    const { access, serve, refuse } = guard
    if (access.has('DELETE', 'CLUSTER')) return serve(request)
    // A request has names before version 6, and topics from then on.
    if (request.topics.length === 0) {
      return serveAllowed(request, guard, ['topicNames', 'responses'], (name) =>
        checkDelete(guard, { name }),
      )
    }
    const refuseByName: typeof refuse = (refused, errorCode) => {
      const topics = refused.topics.map((topic) => withVisibleName(guard, topic))
      return refuse({ ...refused, topics }, errorCode)
    }
    return serveAllowed(
      request,
      { ...guard, refuse: refuseByName },
      ['topics', 'responses'],
      (topic) => checkDelete(guard, topic),
    )
  }),

  defineHandler(controllerRequests.createPartitions, {
    rights: (request, guard) =>
      serveAllowed(request, guard, ['topics', 'results'], ({ name }) =>
        guard.access.check('ALTER', 'TOPIC', name),
      ),
    async handle(node: NodeServices, request, context) {
      const response = await askWithinQuota(
        node,
        controllerRequests.createPartitions,
        request,
        context,
      )
      return { ...response, results: retriableIfLeaving(node, response.results) }
    },
  }),
]

/**
 * A broker that stops takes no new replicas, so too few may be left. Clients give up after
 * INVALID_REPLICATION_FACTOR, but they retry NOT_CONTROLLER, and so outlast a restart.
 */
function retriableIfLeaving<Result extends { readonly errorCode?: number }>(
  node: NodeServices,
  results: readonly Result[],
): readonly Result[] {
  if (node.isLeaving?.() !== true) return results
  return results.map((result) =>
    result.errorCode === errorCodes.INVALID_REPLICATION_FACTOR
      ? { ...result, errorCode: errorCodes.NOT_CONTROLLER }
      : result,
  )
}

/** Removes what the caller may not know from the result of a creation. */
function visiblePart(access: Access, created: Created): Created {
  const { name, topicId, errorCode } = created
  if (errorCode === errorCodes.TOPIC_ALREADY_EXISTS) {
    const mayKnow = access.has('CREATE', 'TOPIC', name) || access.may('DESCRIBE', 'TOPIC', name)
    return mayKnow ? created : { name, errorCode: REFUSED, errorMessage: errorMessage(REFUSED) }
  }
  // A valid name that is refused collides with another topic, which the message names.
  if (errorCode === errorCodes.INVALID_TOPIC_EXCEPTION && topicNameProblem(name) === null) {
    return { name, errorCode, errorMessage: `Topic names must differ in more than '.' and '_'` }
  }
  if (errorCode !== 0 || access.has('DESCRIBE_CONFIGS', 'TOPIC', name)) return created
  return { name, topicId, errorCode, errorMessage: null, topicConfigErrorCode: REFUSED }
}

/** Only a caller who may describe a name learns that no such topic exists. */
function checkDelete(asking: AuthorizationContext, topic: NamedTopic): number {
  const { access, image } = asking
  const name = topicName(asking, topic)
  if (name === undefined) return errorCodes.UNKNOWN_TOPIC_ID
  const errorCode = access.check('DELETE', 'TOPIC', name) || access.check('DESCRIBE', 'TOPIC', name)
  if (errorCode === 0 || !access.has('DESCRIBE', 'TOPIC', name)) return errorCode
  return image().topics.byName(name) === undefined
    ? errorCodes.UNKNOWN_TOPIC_OR_PARTITION
    : errorCode
}

/** Names a topic that was given by id, if the caller may describe it. */
function withVisibleName<Topic extends NamedTopic>(
  asking: AuthorizationContext,
  topic: Topic,
): Topic {
  const name = topicName(asking, topic)
  const isVisible = name !== undefined && asking.access.has('DESCRIBE', 'TOPIC', name)
  return isVisible ? { ...topic, name } : topic
}
