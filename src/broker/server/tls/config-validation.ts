/**
 * Validates new TLS and SASL configs on the broker before the controller stores them, because only
 * the broker can read the files that they refer to (DynamicBrokerConfig in Apache Kafka).
 */
import { configResourceTypes } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { errorFields } from '#broker/controller'
import type { NodeServices } from '../services.ts'

interface ConfigResource {
  readonly resourceType: number
  readonly resourceName: string
}

interface ResourceResult extends ConfigResource {
  readonly errorCode: number
  readonly errorMessage: string | null
}

type ConfigValues = ReadonlyMap<string, string>

/** The operations that differ between AlterConfigs and IncrementalAlterConfigs. */
export interface ConfigChangeOperations<R> {
  /** The changed keys (null: removed), or the error for a malformed change. */
  changesOf(
    resource: R,
    current: ConfigValues,
  ): ReadonlyMap<string, string | null> | { code: number }
  /** Forwards the resources to the controller, with the client's principal. */
  forwardToController(
    resources: R[],
    validateOnly: boolean,
  ): Promise<{ readonly responses: readonly ResourceResult[] }>
}

/**
 * Forwards the request. If the change to this broker's own configs would break a listener, that
 * resource gets an error instead of being forwarded.
 */
export function forwardWithSecurityCheck<R extends ConfigResource>(
  services: NodeServices,
  { resources, validateOnly }: { readonly resources: R[]; readonly validateOnly: boolean },
  change: ConfigChangeOperations<R>,
): ReturnType<ConfigChangeOperations<R>['forwardToController']> {
  const { nodeId, validateSecurityConfigs } = services
  const isThisBroker = ({ resourceType, resourceName }: ConfigResource): boolean =>
    resourceType === configResourceTypes.BROKER && resourceName === String(nodeId)
  const thisBrokerResource = resources.find(isThisBroker)
  if (thisBrokerResource === undefined || !validateSecurityConfigs)
    return change.forwardToController(resources, validateOnly)

  const validateThisBroker = async (): Promise<ResourceResult | null> => {
    // Let the controller validate the change first, so that only an authorized client can make this
    // broker open a file.
    const [dryRunResult] = (await change.forwardToController([thisBrokerResource], true)).responses
    if (dryRunResult?.errorCode) return dryRunResult
    const changes = change.changesOf(thisBrokerResource, services.image().configs.ofBroker(nodeId))
    const errorMessage = 'code' in changes ? null : await validateSecurityConfigs(changes)
    if (errorMessage === null) return null
    const { resourceType, resourceName } = thisBrokerResource
    const error = errorFields({ code: errorCodes.INVALID_REQUEST, message: errorMessage })
    return { resourceType, resourceName, ...error }
  }
  return validateThisBroker().then(async (errorResult) => {
    if (errorResult === null) return change.forwardToController(resources, validateOnly)
    const otherResources = resources.filter((resource) => !isThisBroker(resource))
    return {
      responses: [
        errorResult,
        ...(await change.forwardToController(otherResources, validateOnly)).responses,
      ],
    }
  })
}
