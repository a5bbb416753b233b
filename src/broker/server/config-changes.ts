/**
 * Broker-side handling of AlterConfigs and IncrementalAlterConfigs: validation before the request
 * is forwarded to the controller, and warnings that are added to the response.
 */
import { OWNER_GUARD_KEY } from '#foundation/base'
import {
  configResourceTypes,
  conflictingBrokerConfigs,
  conflictingTopicConfigs,
  joinWarnings,
  conflictingConfigsWarning,
  ineffectiveConfigsWarning,
  whyIneffectiveOnBroker,
  whyIneffectiveOnTopic,
} from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { definitionOf, errorFields, ownerRetentionError, withChanges } from '#broker/controller'
import { withCordonValidation } from './cordon-change.ts'
import type { RequestContext } from './handler.ts'
import { inRequestOrder, resourceKeyOf } from './resource-order.ts'
import type { NodeServices } from './services.ts'
import { forwardWithSecurityCheck } from './tls/config-validation.ts'
import type { ConfigChangeOperations } from './tls/config-validation.ts'

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

type Response = Awaited<ReturnType<ConfigChangeOperations<Resource>['forwardToController']>>

/**
 * The protocol allows an error message with error code NONE, but Sarama before 1.46.3 treats any
 * message as a failure. Older Sarama releases are excluded by their non-flexible API versions,
 * except for 1.46.2, which we detect by its default `client.id`.
 */
const SARAMA_CLIENT_ID = 'sarama'

/** True if the client tolerates a warning in the error message of a successful response. */
export function acceptsWarnings(
  { apiVersion, clientId }: RequestContext,
  flexibleSince: number,
): boolean {
  return apiVersion >= flexibleSince && clientId !== SARAMA_CLIENT_ID
}

/** Rejects resources that name another broker or would harm an owner, and forwards the others. */
export async function changeConfigs<R extends Resource>(
  services: NodeServices,
  request: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  change: ConfigChangeOperations<R> & { readonly addsWarnings: boolean },
): Promise<Response> {
  const { forwardable, errorResponses } = splitOffRejected(services, request.resources, change)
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
 * Returns a warning about keys that will have no effect, or null. The broker generates the warning,
 * because the controller may be an Apache Kafka controller.
 */
function warningFor<R extends Resource>(
  services: NodeServices,
  resource: R,
  change: ConfigChangeOperations<R>,
): string | null {
  const { resourceType, resourceName } = resource
  const { BROKER, TOPIC } = configResourceTypes
  if (resourceType !== TOPIC && resourceType !== BROKER) return null
  const current = services.image().configs.of(resourceType, resourceName)
  const changes = change.changesOf(resource, current)
  if ('code' in changes) return null
  // Warn about a deletion only if its key is neither set nor a known config. Such a key is probably
  // a typo, and the key that the user meant to delete stays set.
  const isMistyped = (key: string): boolean =>
    !current.has(key) && !definitionOf(resourceType, key) && key !== OWNER_GUARD_KEY
  const entriesToCheck = [...changes]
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
    ineffectiveConfigsWarning(entriesToCheck, whyIneffective),
    // Changing one key may also disable another key, so include conflicts that are new.
    conflictingConfigsWarning(
      conflictsAfter,
      (key) => changes.has(key) || !conflictsBefore.has(key),
    ),
  )
}

/**
 * Returns the keys that other settings would keep from taking effect if `values` were the
 * resource's overrides, each with the reason. An example is a retention size below the segment
 * size.
 */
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

/** Splits resources into those to forward and error responses for those that this broker rejects. */
function splitOffRejected<R extends Resource>(
  services: NodeServices,
  resources: readonly R[],
  change: ConfigChangeOperations<R>,
) {
  const judged = resources.map((resource) => ({
    resource,
    error: otherBrokerError(resource, services.nodeId) ?? ownerError(services, resource, change),
  }))
  return {
    forwardable: judged.filter(({ error }) => error === null).map(({ resource }) => resource),
    errorResponses: judged.flatMap(({ resource: { resourceType, resourceName }, error }) =>
      error === null ? [] : [{ resourceType, resourceName, ...errorFields(error) }],
    ),
  }
}

/**
 * A change to one broker's configuration must be sent to that broker, because only it knows what it
 * can apply (ConfigAdminManager in Apache Kafka).
 */
function otherBrokerError({ resourceType, resourceName }: Resource, nodeId: number) {
  const isForOtherBroker =
    resourceType === configResourceTypes.BROKER &&
    resourceName !== '' &&
    resourceName !== String(nodeId)
  if (!isForOtherBroker) return null
  const message = `Unexpected broker id, expected ${nodeId}, but received ${resourceName}`
  return { code: errorCodes.INVALID_REQUEST, message }
}

function ownerError<R extends Resource>(
  services: NodeServices,
  resource: R,
  change: ConfigChangeOperations<R>,
) {
  const { resourceType: type, resourceName: name } = resource
  const image = services.image()
  const changes = change.changesOf(resource, image.configs.of(type, name))
  if ('code' in changes) return null
  return ownerRetentionError(image, { type, name }, changes, services.brokerSettings())
}
