/**
 * Lets a broker try new TLS and SASL settings before the controller stores them, because only the
 * broker can read the files that they name (DynamicBrokerConfig in Apache Kafka).
 */
import { errorFields } from '../../controller/index.ts'
import { configResourceTypes } from '../../metadata/index.ts'
import { errorCodes } from '../../protocol/index.ts'
import type { NodeServices } from '../services.ts'

interface Named {
  readonly resourceType: number
  readonly resourceName: string
}

interface Result extends Named {
  readonly errorCode: number
  readonly errorMessage: string | null
}

type Values = ReadonlyMap<string, string>

export interface ConfigChange<R> {
  /** The changed keys (null: removed), or the error for a malformed change. */
  changesOf(resource: R, current: Values): ReadonlyMap<string, string | null> | { code: number }
  /** Sends the resources to the controller in the name of the client. */
  ask(resources: R[], validateOnly: boolean): Promise<{ readonly responses: readonly Result[] }>
}

/** Forwards the request, without this broker's own resource if that would break a listener. */
export function askWithSecurityCheck<R extends Named>(
  services: NodeServices,
  { resources, validateOnly }: { readonly resources: R[]; readonly validateOnly: boolean },
  change: ConfigChange<R>,
): ReturnType<ConfigChange<R>['ask']> {
  const { nodeId, checkSecurity } = services
  const isOwn = ({ resourceType, resourceName }: Named): boolean =>
    resourceType === configResourceTypes.BROKER && resourceName === String(nodeId)
  const own = resources.find(isOwn)
  if (own === undefined || !checkSecurity) return change.ask(resources, validateOnly)

  const refusalOfOwn = async (): Promise<Result | null> => {
    // Ask the controller first, so that only an authorized client can make this broker open a file.
    const [verdict] = (await change.ask([own], true)).responses
    if (verdict?.errorCode) return verdict
    const changes = change.changesOf(own, services.image().configs.ofBroker(nodeId))
    const errorMessage = 'code' in changes ? null : await checkSecurity(changes)
    if (errorMessage === null) return null
    const { resourceType, resourceName } = own
    const error = errorFields({ code: errorCodes.INVALID_REQUEST, message: errorMessage })
    return { resourceType, resourceName, ...error }
  }
  return refusalOfOwn().then(async (refusal) => {
    if (refusal === null) return change.ask(resources, validateOnly)
    const others = resources.filter((resource) => !isOwn(resource))
    return { responses: [refusal, ...(await change.ask(others, validateOnly)).responses] }
  })
}
