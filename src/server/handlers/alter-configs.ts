/** The APIs that change configurations. */
import { controllerRequests, editConfigs, replaceConfigs } from '../../controller/index.ts'
import type { RequestInfo } from '../../controller/index.ts'
import { configResourceTypes, DEAD_LETTER_TOPIC } from '../../metadata/index.ts'
import { AlterConfigsApi, IncrementalAlterConfigsApi } from '../../protocol/index.ts'
import type { AlterConfigsResponse } from '../../protocol/index.ts'
import type { Operation } from '../../security/acls/index.ts'
import type { Draft } from '../../wire/index.ts'
import { changeConfigs, acceptsWarnings } from '../config-changes.ts'
import { defineHandler } from '../handler.ts'
import type { Handler, RequestContext } from '../handler.ts'
import { alterWithLoggers, isLoggerResource } from '../loggers.ts'
import { inRequestOrder } from '../resource-order.ts'
import { serveAllowed } from '../rights.ts'
import type { AuthorizationContext, Rights } from '../rights.ts'
import type { ControllerServices, NodeServices } from '../services.ts'
import { checkResource } from './describe-configs.ts'

type Altered = Draft<typeof AlterConfigsResponse>

interface ChangedResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly { readonly name: string; readonly value?: string | null }[]
}

interface Change {
  readonly resources: readonly ChangedResource[]
}

/** The broker keys that decide who can log in, and under which name. */
const LOGIN_KEY =
  /(^|\.)(sasl\.(jaas|enabled)|ssl\.(truststore|ca|client|principal)|principal\.builder)\./
const ALTER_FLEXIBLE_SINCE = 2
const INCREMENTAL_FLEXIBLE_SINCE = 1

/** Replaces all dynamic configuration of a resource; the older form of IncrementalAlterConfigs. */
export const alterConfigs = defineHandler(AlterConfigsApi, {
  rights: altering({ removesOthers: true }),
  handle: (services: NodeServices, request, context) =>
    changeConfigs(services, request, {
      addsNotes: acceptsWarnings(context, ALTER_FLEXIBLE_SINCE),
      changesOf: ({ resourceType, configs }, current) =>
        replaceConfigs(resourceType, current, configs),
      ask: (resources, validateOnly) =>
        services.controller.ask(
          controllerRequests.alterConfigs,
          { ...request, resources, validateOnly },
          context,
        ),
    }),
})

/** Sets, deletes, appends to or subtracts from single keys (KIP-339). */
export const incrementalAlterConfigs = defineHandler(IncrementalAlterConfigsApi, {
  rights: altering({ removesOthers: false }),
  handle: (services: NodeServices, request, context) =>
    alterWithLoggers(services, request, context, (rest) =>
      changeConfigs(services, rest, {
        addsNotes: acceptsWarnings(context, INCREMENTAL_FLEXIBLE_SINCE),
        changesOf: ({ resourceType, configs }, current) =>
          editConfigs(resourceType, current, configs),
        ask: (resources, validateOnly) =>
          services.controller.ask(
            controllerRequests.incrementalAlterConfigs,
            { ...request, resources, validateOnly },
            context,
          ),
      }),
    ),
})

/** The same two on a controller, without a broker's checks and notes. */
export const controllerConfigHandlers: readonly Handler<ControllerServices>[] = [
  defineHandler(AlterConfigsApi, {
    rights: altering({ removesOthers: true }),
    handle: ({ controller }: ControllerServices, request, context) =>
      controller.ask(controllerRequests.alterConfigs, request, infoOf(context)),
  }),
  defineHandler(IncrementalAlterConfigsApi, {
    // Apache Kafka's controllers ask for this right, and its brokers for ALTER_CONFIGS.
    rights: altering({ removesOthers: false, forLoggers: 'CLUSTER_ACTION' }),
    handle: (services: ControllerServices, request, context) =>
      alterWithLoggers(services, request, context, (rest) =>
        services.controller.ask(controllerRequests.incrementalAlterConfigs, rest, infoOf(context)),
      ),
  }),
]

function infoOf(context: RequestContext): RequestInfo {
  return { ...context, skipsBroker: context.session.proof !== 'envelope' }
}

function altering<Request extends Change>({
  removesOthers,
  forLoggers = 'ALTER_CONFIGS',
}: {
  readonly removesOthers: boolean
  readonly forLoggers?: Operation
}): Rights<Request, Altered> {
  return async (request, guard) => {
    const { responses } = await serveAllowed(request, guard, ['resources', 'responses'], (item) => {
      const resource = item as ChangedResource
      return (
        checkResource(
          guard.access,
          isLoggerResource(resource) ? forLoggers : 'ALTER_CONFIGS',
          resource,
        ) ||
        checkLogins(guard, resource, removesOthers) ||
        checkDeadLetterTopic(guard, resource)
      )
    })
    return { responses: inRequestOrder(request.resources, responses) }
  }
}

/**
 * Whoever can add a PLAIN user or a trusted CA can log in as a super user. So that takes the same
 * right as setting a SCRAM password. Apache Kafka asks only for ALTER_CONFIGS, but its running
 * brokers ignore a new JAAS entry.
 */
function checkLogins(
  { access, image }: AuthorizationContext,
  { resourceType, resourceName, configs }: ChangedResource,
  removesOthers: boolean,
): number {
  if (resourceType !== configResourceTypes.BROKER) return 0
  const removed = removesOthers ? image().configs.of(resourceType, resourceName).keys() : []
  const keys = [...configs.map(({ name }) => name), ...removed]
  return keys.some((key) => LOGIN_KEY.test(key)) ? access.check('ALTER', 'CLUSTER') : 0
}

/**
 * Brokers write a group's dead letters with their own rights. So whoever names the topic for them
 * needs WRITE on it, or could put any record into another team's topic. Apache Kafka asks only for
 * ALTER_CONFIGS on the group. To repeat the name that the group has already takes no more.
 */
function checkDeadLetterTopic(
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
