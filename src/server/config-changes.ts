/** What a broker does with AlterConfigs and IncrementalAlterConfigs, before and after the controller. */
import { definitionOf, errorFields, withChanges } from '../controller/index.ts'
import {
  configResourceTypes,
  hinderedOnBroker,
  hinderedOnTopic,
  joinNotes,
  noteOnHindered,
  noteOnIneffective,
  whyIneffectiveOnBroker,
  whyIneffectiveOnTopic,
} from '../metadata/index.ts'
import { errorCodes } from '../protocol/index.ts'
import { withCordon } from './cordon-change.ts'
import type { RequestContext } from './handler.ts'
import { inRequestOrder, resourceKeyOf } from './resource-order.ts'
import type { NodeServices } from './services.ts'
import { askWithSecurityCheck } from './tls/checked-change.ts'
import type { ConfigChange } from './tls/checked-change.ts'

interface Resource {
  readonly resourceType: number
  readonly resourceName: string
}

type Response = Awaited<ReturnType<ConfigChange<Resource>['ask']>>

/**
 * The protocol allows a message beside the error code 0, but Sarama before 1.46.3 takes any message
 * for a failure. Of those releases only 1.46.2 sends a flexible version; this is its default id.
 */
const SARAMA = 'sarama'

/** Whether the client can be told in a successful response that a key has no effect. */
export function acceptsWarnings(
  { apiVersion, clientId }: RequestContext,
  flexibleSince: number,
): boolean {
  return apiVersion >= flexibleSince && clientId !== SARAMA
}

/** Refuses changes for other brokers, and forwards the rest to the controller. */
export async function changeConfigs<R extends Resource>(
  services: NodeServices,
  request: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  change: ConfigChange<R> & { readonly addsNotes: boolean },
): Promise<Response> {
  const { own, refused } = splitForeign(request.resources, services.nodeId)
  const notes = new Map(
    change.addsNotes ? own.map((it) => [resourceKeyOf(it), noteOn(services, it, change)]) : [],
  )
  const { responses } = await askWithSecurityCheck(
    services,
    { ...request, resources: own },
    withCordon(services, change),
  )
  const noted = responses.map((response) => {
    const message = notes.get(resourceKeyOf(response)) ?? null
    if (response.errorCode !== errorCodes.NONE || message === null) return response
    return { ...response, ...errorFields({ code: errorCodes.NONE, message }) }
  })
  return { responses: inRequestOrder(request.resources, [...refused, ...noted]) }
}

/**
 * Returns a warning about keys that will have no effect, or null. The broker writes it, because the
 * controller may be Apache Kafka's.
 */
function noteOn<R extends Resource>(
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
  const why =
    resourceType === TOPIC
      ? whyIneffectiveOnTopic
      : (key: string) => whyIneffectiveOnBroker(key, broker)
  const before = hinderedWith(services, resource, current)
  const after = hinderedWith(services, resource, withChanges(current, changes))
  return joinNotes(
    noteOnIneffective(values, why),
    // The change of one key may also hinder the value of another.
    noteOnHindered(after, (key) => changes.has(key) || !before.has(key)),
  )
}

/** What would be hindered if the topic or the broker had these values of its own. */
function hinderedWith(
  services: NodeServices,
  { resourceType, resourceName }: Resource,
  values: ReadonlyMap<string, string>,
): Map<string, string> {
  const { topics, configs } = services.image()
  const broker = services.brokerSettings()
  if (resourceType === configResourceTypes.TOPIC) {
    const replicas = topics.byName(resourceName)?.partitions[0]?.replicas
    return hinderedOnTopic(values, broker, replicas?.length)
  }
  return hinderedOnBroker(
    resourceName === ''
      ? broker.withDynamic(new Map(), values)
      : broker.withDynamic(values, configs.ofDefaultBroker()),
  )
}

// A change to one broker's configuration must be sent to that broker, because only it knows what it
// can apply (ConfigAdminManager in Apache Kafka).

interface Refusal extends Resource {
  readonly errorCode: number
  readonly errorMessage: string
}

/**
 * Splits resources into those to forward and error responses for those that name another broker.
 */
function splitForeign<R extends Resource>(
  resources: readonly R[],
  nodeId: number,
): { readonly own: R[]; readonly refused: Refusal[] } {
  const own: R[] = []
  const refused: Refusal[] = []
  for (const resource of resources) {
    const { resourceType, resourceName } = resource
    const isForeign =
      resourceType === configResourceTypes.BROKER &&
      resourceName !== '' &&
      resourceName !== String(nodeId)
    if (!isForeign) {
      own.push(resource)
      continue
    }
    const errorMessage = `Unexpected broker id, expected ${nodeId}, but received ${resourceName}`
    refused.push({
      resourceType,
      resourceName,
      errorCode: errorCodes.INVALID_REQUEST,
      errorMessage,
    })
  }
  return { own, refused }
}
