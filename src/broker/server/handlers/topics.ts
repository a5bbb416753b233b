/**
 * CreateTopics, DeleteTopics and CreatePartitions. This file authorizes them, and the controller
 * executes them.
 */
import type { Draft } from '#kafka/codec'
import { errorCodes, errorMessage } from '#kafka/protocol'
import type { CreateTopicsResponse } from '#kafka/protocol'
import type { Access } from '#kafka/security/acls'
import { controllerRequests, topicNameProblem } from '#broker/controller'
import { authorizeTopicCreation, serveAuthorizedItems, resolveTopicName } from '../authorization.ts'
import type { AuthorizationContext, TopicNameOrId } from '../authorization.ts'
import { defineHandler } from '../handler.ts'
import type { Handler } from '../handler.ts'
import { submitWithMutationQuota } from '../quotas/mutations.ts'
import { TOPIC_CONFIG_ELEMENTS } from '../response-sizes.ts'
import type { NodeServices } from '../services.ts'
import { controllerHandler } from './controller-requests.ts'

type CreateTopicResult = Draft<typeof CreateTopicsResponse>['topics'][number]

const UNAUTHORIZED = errorCodes.TOPIC_AUTHORIZATION_FAILED

export const createTopics: Handler<NodeServices> = defineHandler(controllerRequests.createTopics, {
  estimateResponseElements: (_services, { topics }) => topics.length * TOPIC_CONFIG_ELEMENTS,
  async authorize(request, authContext) {
    const { access } = authContext
    const response = await serveAuthorizedItems(
      request,
      authContext,
      ['topics', 'topics'],
      ({ name }) => authorizeTopicCreation(access, name),
    )
    return {
      ...response,
      topics: response.topics.map((result) => redactUnauthorized(access, result)),
    }
  },
  async handle(node: NodeServices, request, context) {
    const response = await submitWithMutationQuota(
      node,
      controllerRequests.createTopics,
      request,
      context,
    )
    return { ...response, topics: makeRetriableDuringShutdown(node, response.topics) }
  },
})

export const topicHandlers: readonly Handler<NodeServices>[] = [
  createTopics,

  controllerHandler(controllerRequests.deleteTopics, async (request, authContext) => {
    const { access, runHandler, refuse } = authContext
    if (access.isAuthorizedUnaudited('DELETE', 'CLUSTER')) return runHandler(request)
    // Before version 6 the request uses the field `topicNames`, and from then on `topics`.
    if (request.topics.length === 0) {
      return serveAuthorizedItems(request, authContext, ['topicNames', 'responses'], (name) =>
        authorizeDeletion(authContext, { name }),
      )
    }
    const refuseByName: typeof refuse = (refused, errorCode) => {
      const topics = refused.topics.map((topic) => withVisibleName(authContext, topic))
      return refuse({ ...refused, topics }, errorCode)
    }
    return serveAuthorizedItems(
      request,
      { ...authContext, refuse: refuseByName },
      ['topics', 'responses'],
      (topic) => authorizeDeletion(authContext, topic),
    )
  }),

  defineHandler(controllerRequests.createPartitions, {
    authorize: (request, authContext) =>
      serveAuthorizedItems(request, authContext, ['topics', 'results'], ({ name }) =>
        authContext.access.check('ALTER', 'TOPIC', name),
      ),
    async handle(node: NodeServices, request, context) {
      const response = await submitWithMutationQuota(
        node,
        controllerRequests.createPartitions,
        request,
        context,
      )
      return { ...response, results: makeRetriableDuringShutdown(node, response.results) }
    },
  }),
]

/**
 * A broker in controlled shutdown gets no new replicas, so too few brokers may remain for the
 * replication factor. Clients treat INVALID_REPLICATION_FACTOR as fatal, so return NOT_CONTROLLER
 * instead, which they retry until the broker has restarted.
 */
function makeRetriableDuringShutdown<Result extends { readonly errorCode?: number }>(
  node: NodeServices,
  results: readonly Result[],
): readonly Result[] {
  if (node.isShuttingDown?.() !== true) return results
  return results.map((result) =>
    result.errorCode === errorCodes.INVALID_REPLICATION_FACTOR
      ? { ...result, errorCode: errorCodes.NOT_CONTROLLER }
      : result,
  )
}

/** Removes from a CreateTopics result what the caller is not authorized to see. */
function redactUnauthorized(access: Access, created: CreateTopicResult): CreateTopicResult {
  const { name, topicId, errorCode } = created
  if (errorCode === errorCodes.TOPIC_ALREADY_EXISTS) {
    const maySeeTopic =
      access.isAuthorizedUnaudited('CREATE', 'TOPIC', name) ||
      access.isAuthorized('DESCRIBE', 'TOPIC', name)
    return maySeeTopic
      ? created
      : { name, errorCode: UNAUTHORIZED, errorMessage: errorMessage(UNAUTHORIZED) }
  }
  // INVALID_TOPIC_EXCEPTION for a valid name means a collision with another topic. Replace the
  // message, which reveals that topic's name.
  if (errorCode === errorCodes.INVALID_TOPIC_EXCEPTION && topicNameProblem(name) === null) {
    return { name, errorCode, errorMessage: `Topic names must differ in more than '.' and '_'` }
  }
  if (errorCode !== 0 || access.isAuthorizedUnaudited('DESCRIBE_CONFIGS', 'TOPIC', name))
    return created
  return { name, topicId, errorCode, errorMessage: null, topicConfigErrorCode: UNAUTHORIZED }
}

/**
 * Returns 0 if the caller may delete the topic, or the error code. Only a caller with DESCRIBE on
 * the name learns that the topic does not exist.
 */
function authorizeDeletion(authContext: AuthorizationContext, topic: TopicNameOrId): number {
  const { access, image } = authContext
  const name = resolveTopicName(authContext, topic)
  if (name === undefined) return errorCodes.UNKNOWN_TOPIC_ID
  const errorCode = access.check('DELETE', 'TOPIC', name) || access.check('DESCRIBE', 'TOPIC', name)
  if (errorCode === 0 || !access.isAuthorizedUnaudited('DESCRIBE', 'TOPIC', name)) return errorCode
  return image().topics.byName(name) === undefined
    ? errorCodes.UNKNOWN_TOPIC_OR_PARTITION
    : errorCode
}

/** Adds the name to a topic that was specified by id, if the caller has DESCRIBE on the topic. */
function withVisibleName<Topic extends TopicNameOrId>(
  authContext: AuthorizationContext,
  topic: Topic,
): Topic {
  const name = resolveTopicName(authContext, topic)
  const isVisible =
    name !== undefined && authContext.access.isAuthorizedUnaudited('DESCRIBE', 'TOPIC', name)
  return isVisible ? { ...topic, name } : topic
}
