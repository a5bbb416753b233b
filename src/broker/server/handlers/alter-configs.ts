/** Handlers and authorization rules for AlterConfigs and IncrementalAlterConfigs. */
import type { Draft } from '#kafka/codec'
import { configResourceTypes, DEAD_LETTER_TOPIC } from '#kafka/metadata'
import { AlterConfigsApi, IncrementalAlterConfigsApi } from '#kafka/protocol'
import type { AlterConfigsResponse } from '#kafka/protocol'
import type { Operation } from '#kafka/security/acls'
import { controllerRequests, editConfigs, replaceConfigs } from '#broker/controller'
import type { RequestInfo } from '#broker/controller'
import { serveAuthorizedItems } from '../authorization.ts'
import type { AuthorizationContext, AuthorizationRule } from '../authorization.ts'
import { changeConfigs, acceptsWarnings } from '../config-changes.ts'
import { defineHandler } from '../handler.ts'
import type { Handler, RequestContext } from '../handler.ts'
import { alterWithLoggers, isLoggerResource } from '../loggers.ts'
import { inRequestOrder } from '../resource-order.ts'
import type { ControllerServices, NodeServices } from '../services.ts'
import { authorizeConfigResource } from './describe-configs.ts'

type AlterResponse = Draft<typeof AlterConfigsResponse>

interface ChangedResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly { readonly name: string; readonly value?: string | null }[]
}

interface AlterRequest {
  readonly resources: readonly ChangedResource[]
}

/** The broker configs that control authentication and principal mapping. */
const AUTHENTICATION_CONFIG_KEY =
  /(^|\.)(sasl\.(jaas|enabled)|ssl\.(truststore|ca|client|principal)|principal\.builder)\./
/** The first flexible versions (KIP-482). Older requests get no warnings in their responses. */
const ALTER_FLEXIBLE_SINCE = 2
const INCREMENTAL_FLEXIBLE_SINCE = 1

/** Replaces all dynamic configuration of a resource; the older form of IncrementalAlterConfigs. */
export const alterConfigs = defineHandler(AlterConfigsApi, {
  authorize: authorizeAlterConfigs({ replacesAllKeys: true }),
  handle: (services: NodeServices, request, context) =>
    changeConfigs(services, request, {
      addsWarnings: acceptsWarnings(context, ALTER_FLEXIBLE_SINCE),
      changesOf: ({ resourceType, configs }, current) =>
        replaceConfigs(resourceType, current, configs),
      forwardToController: (resources, validateOnly) =>
        services.controller.submit(
          controllerRequests.alterConfigs,
          { ...request, resources, validateOnly },
          context,
        ),
    }),
})

/** Sets, deletes, appends to or subtracts from single keys (KIP-339). */
export const incrementalAlterConfigs = defineHandler(IncrementalAlterConfigsApi, {
  authorize: authorizeAlterConfigs({ replacesAllKeys: false }),
  handle: (services: NodeServices, request, context) =>
    alterWithLoggers(services, request, context, (withoutLoggers) =>
      changeConfigs(services, withoutLoggers, {
        addsWarnings: acceptsWarnings(context, INCREMENTAL_FLEXIBLE_SINCE),
        changesOf: ({ resourceType, configs }, current) =>
          editConfigs(resourceType, current, configs),
        forwardToController: (resources, validateOnly) =>
          services.controller.submit(
            controllerRequests.incrementalAlterConfigs,
            { ...request, resources, validateOnly },
            context,
          ),
      }),
    ),
})

/** The same two APIs on a controller listener, without the broker-side validation and warnings. */
export const controllerConfigHandlers: readonly Handler<ControllerServices>[] = [
  defineHandler(AlterConfigsApi, {
    authorize: authorizeAlterConfigs({ replacesAllKeys: true }),
    handle: ({ controller }: ControllerServices, request, context) =>
      controller.submit(controllerRequests.alterConfigs, request, requestInfoOf(context)),
  }),
  defineHandler(IncrementalAlterConfigsApi, {
    // To change log levels, Apache Kafka's controllers require CLUSTER_ACTION, and its brokers
    // ALTER_CONFIGS.
    authorize: authorizeAlterConfigs({ replacesAllKeys: false, loggerOperation: 'CLUSTER_ACTION' }),
    handle: (services: ControllerServices, request, context) =>
      alterWithLoggers(services, request, context, (withoutLoggers) =>
        services.controller.submit(
          controllerRequests.incrementalAlterConfigs,
          withoutLoggers,
          requestInfoOf(context),
        ),
      ),
  }),
]

/**
 * Marks a request that a client sent directly to the controller, so that no broker validated it.
 * `session.authMethod` is the authentication method, which is `envelope` if a broker forwarded the
 * request.
 */
function requestInfoOf(context: RequestContext): RequestInfo {
  return { ...context, isDirectToController: context.session.authMethod !== 'envelope' }
}

function authorizeAlterConfigs<Request extends AlterRequest>({
  replacesAllKeys,
  loggerOperation = 'ALTER_CONFIGS',
}: {
  readonly replacesAllKeys: boolean
  readonly loggerOperation?: Operation
}): AuthorizationRule<Request, AlterResponse> {
  return async (request, authContext) => {
    const { responses } = await serveAuthorizedItems(
      request,
      authContext,
      ['resources', 'responses'],
      (item) => {
        const resource = item as ChangedResource
        return (
          authorizeConfigResource(
            authContext.access,
            isLoggerResource(resource) ? loggerOperation : 'ALTER_CONFIGS',
            resource,
          ) ||
          authorizeAuthenticationConfigs(authContext, resource, replacesAllKeys) ||
          authorizeDeadLetterTopic(authContext, resource)
        )
      },
    )
    return { responses: inRequestOrder(request.resources, responses) }
  }
}

/**
 * Anyone who can add a PLAIN user or a trusted CA can authenticate as a super user. Changing those
 * configs therefore requires ALTER on the cluster, like setting a SCRAM password. Apache Kafka
 * requires only ALTER_CONFIGS, but its running brokers ignore a new JAAS entry.
 */
function authorizeAuthenticationConfigs(
  { access, image }: AuthorizationContext,
  { resourceType, resourceName, configs }: ChangedResource,
  replacesAllKeys: boolean,
): number {
  if (resourceType !== configResourceTypes.BROKER) return 0
  const removed = replacesAllKeys ? image().configs.of(resourceType, resourceName).keys() : []
  const keys = [...configs.map(({ name }) => name), ...removed]
  return keys.some((key) => AUTHENTICATION_CONFIG_KEY.test(key))
    ? access.check('ALTER', 'CLUSTER')
    : 0
}

/**
 * Brokers write to a share group's dead-letter topic with their own permissions. Setting that topic
 * therefore requires WRITE on it; otherwise a user could inject records into another team's topic.
 * Apache Kafka requires only ALTER_CONFIGS on the group. Setting the config to its current value
 * does not require WRITE.
 */
function authorizeDeadLetterTopic(
  { access, image }: AuthorizationContext,
  { resourceType, resourceName, configs }: ChangedResource,
): number {
  if (resourceType !== configResourceTypes.GROUP) return 0
  const current = image().configs.of(resourceType, resourceName).get(DEAD_LETTER_TOPIC)
  for (const { name, value } of configs) {
    const topic = name === DEAD_LETTER_TOPIC && value !== current ? value?.trim() : undefined
    const errorCode = topic ? access.check('WRITE', 'TOPIC', topic) : 0
    if (errorCode !== 0) return errorCode
  }
  return 0
}
