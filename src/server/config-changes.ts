/** What a broker does with AlterConfigs and IncrementalAlterConfigs, before and after the controller. */
import { definitionOf, errorFields, withChanges } from '../controller/index.ts'
import {
  configResourceTypes,
  conflictingBrokerConfigs,
  conflictingTopicConfigs,
  joinWarnings,
  conflictingConfigsWarning,
  ineffectiveConfigsWarning,
  whyIneffectiveOnBroker,
  whyIneffectiveOnTopic,
} from '../metadata/index.ts'
import { errorCodes } from '../protocol/index.ts'
import { withCordonValidation } from './cordon-change.ts'
import type { RequestContext } from './handler.ts'
import { inRequestOrder, resourceKeyOf } from './resource-order.ts'
import type { NodeServices } from './services.ts'
import { forwardWithSecurityCheck } from './tls/checked-change.ts'
import type { ConfigChange } from './tls/checked-change.ts'

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

type Response = Awaited<ReturnType<ConfigChange<Resource>['forwardToController']>>

/**
 * The protocol allows a message beside the error code 0, but Sarama before 1.46.3 takes any message
 * for a failure. Of those releases only 1.46.2 sends a flexible version; this is its default id.
 */
const SARAMA_CLIENT_ID = 'sarama'

/** Whether the client can be told in a successful response that a key has no effect. */
export function acceptsWarnings(
  { apiVersion, clientId }: RequestContext,
  flexibleSince: number,
): boolean {
  return apiVersion >= flexibleSince && clientId !== SARAMA_CLIENT_ID
}

/** Refuses changes for other brokers, and forwards the rest to the controller. */
export async function changeConfigs<R extends Resource>(
  services: NodeServices,
  request: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  change: ConfigChange<R> & { readonly addsWarnings: boolean },
): Promise<Response> {
  const { forwardable, errorResponses } = splitOffOtherBrokers(request.resources, services.nodeId)
  const warnings = new Map(
    change.addsWarnings
      ? forwardable.map((resource) => [
          resourceKeyOf(resource),
          warningFor(services, resource, change),
        ])
      : [],
  )
  const { responses } = await forwardWithSecurityCheck(
    services,
    { ...request, resources: forwardable },
    withCordonValidation(services, change),
  )
  const withWarnings = responses.map((response) => {
    const message = warnings.get(resourceKeyOf(response)) ?? null
    if (response.errorCode !== errorCodes.NONE || message === null) return response
    return { ...response, ...errorFields({ code: errorCodes.NONE, message }) }
  })
  return { responses: inRequestOrder(request.resources, [...errorResponses, ...withWarnings]) }
}

/**
 * Returns a warning about keys that will have no effect, or null. The broker writes it, because the
 * controller may be Apache Kafka's.
 */
function warningFor<R extends Resource>(
  services: NodeServices,
  resource: R,
  change: ConfigChange<R>,
): string | null {
  const { resourceType, resourceName } = resource
  const { BROKER, TOPIC } = configResourceTypes
  if (resourceType !== TOPIC && resourceType !== BROKER) return null
  const current = services.image().configs.of(resourceType, resourceName)
  const changes = change.changesOf(resource, current)
  if ('code' in changes) return null
  // Warn about a deletion only if its key is mistyped, because the intended key then stays set.
  const isMistyped = (key: string): boolean => !current.has(key) && !definitionOf(resourceType, key)
  const values = [...changes]
    .filter(([key, text]) => text !== null || isMistyped(key))
    .map(([key, text]) => [key, text ?? ''] as const)
  const broker = resourceName === '' ? null : services.brokerSettings()
  const whyIneffective =
    resourceType === TOPIC
      ? whyIneffectiveOnTopic
      : (key: string) => whyIneffectiveOnBroker(key, broker)
  const conflictsBefore = conflictingConfigs(services, resource, current)
  const conflictsAfter = conflictingConfigs(services, resource, withChanges(current, changes))
  return joinWarnings(
    ineffectiveConfigsWarning(values, whyIneffective),
    // The change of one key may also hinder the value of another.
    conflictingConfigsWarning(
      conflictsAfter,
      (key) => changes.has(key) || !conflictsBefore.has(key),
    ),
  )
}

/** What would be hindered if the topic or the broker had these values of its own. */
function conflictingConfigs(
  services: NodeServices,
  { resourceType, resourceName }: Resource,
  values: ReadonlyMap<string, string>,
): Map<string, string> {
  const { topics, configs } = services.image()
  const broker = services.brokerSettings()
  if (resourceType === configResourceTypes.TOPIC) {
    const replicas = topics.byName(resourceName)?.partitions[0]?.replicas
    return conflictingTopicConfigs(values, broker, replicas?.length)
  }
  return conflictingBrokerConfigs(
    resourceName === ''
      ? broker.withDynamic(new Map(), values)
      : broker.withDynamic(values, configs.ofDefaultBroker()),
  )
}

// A change to one broker's configuration must be sent to that broker, because only it knows what it
// can apply (ConfigAdminManager in Apache Kafka).

interface ResourceError extends Resource {
  readonly errorCode: number
  readonly errorMessage: string
}

/**
 * Splits resources into those to forward and error responses for those that name another broker.
 */
function splitOffOtherBrokers<R extends Resource>(
  resources: readonly R[],
  nodeId: number,
): { readonly forwardable: R[]; readonly errorResponses: ResourceError[] } {
  const forwardable: R[] = []
  const errorResponses: ResourceError[] = []
  for (const resource of resources) {
    const { resourceType, resourceName } = resource
    const isForOtherBroker =
      resourceType === configResourceTypes.BROKER &&
      resourceName !== '' &&
      resourceName !== String(nodeId)
    if (!isForOtherBroker) {
      forwardable.push(resource)
      continue
    }
    const errorMessage = `Unexpected broker id, expected ${nodeId}, but received ${resourceName}`
    errorResponses.push({
      resourceType,
      resourceName,
      errorCode: errorCodes.INVALID_REQUEST,
      errorMessage,
    })
  }
  return { forwardable, errorResponses }
}
