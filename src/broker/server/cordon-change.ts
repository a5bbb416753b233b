/**
 * What a broker does when its `cordoned.log.dirs` is altered (KIP-1066: a cordoned log dir gets no
 * new partitions). The broker validates the paths, which the controller does not know. Unlike
 * Apache Kafka, it also delays the response until the controller knows of the cordon, so that a
 * topic created after the response respects it.
 */
import { sleep } from '#foundation/io'
import { BrokerSettings, configResourceTypes, CORDONED_LOG_DIRS } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import { errorFields } from '#broker/controller'
import type { LogDirCordon, NodeServices } from './services.ts'
import type { ConfigChangeOperations } from './tls/config-validation.ts'

interface ConfigResource {
  readonly resourceType: number
  readonly resourceName: string
}

const POLL_INTERVAL_MS = 10
const WAIT_MS_MAX = 10_000

/**
 * Wraps `change`, so that it validates the paths before forwarding, and afterwards waits until the
 * controller knows of the cordon.
 */
export function withCordonValidation<R extends ConfigResource>(
  services: NodeServices,
  change: ConfigChangeOperations<R>,
): ConfigChangeOperations<R> {
  const { nodeId, cordon } = services
  if (cordon === undefined) return change
  const isThisBroker = ({ resourceType, resourceName }: ConfigResource): boolean =>
    resourceType === configResourceTypes.BROKER && resourceName === String(nodeId)
  const errorResult = (code: number, message: string) => ({
    resourceType: configResourceTypes.BROKER,
    resourceName: String(nodeId),
    ...errorFields({ code, message }),
  })

  const forwardToController: ConfigChangeOperations<R>['forwardToController'] = async (
    resources,
    validateOnly,
  ) => {
    const thisBroker = resources.find(isThisBroker)
    const current = services.image().configs.ofBroker(nodeId)
    const changes = thisBroker && change.changesOf(thisBroker, current)
    const value = changes && !('code' in changes) ? changes.get(CORDONED_LOG_DIRS) : undefined
    if (value === undefined) return change.forwardToController(resources, validateOnly)

    // Non-incremental AlterConfigs resends unchanged values, so validate the value only if it has
    // changed.
    const isChanged = value !== null && value !== current.get(CORDONED_LOG_DIRS)
    const problem = isChanged ? validateCordonedDirs(cordon, value) : null
    if (problem !== null) {
      const otherResources = resources.filter((resource) => !isThisBroker(resource))
      const { responses } = await change.forwardToController(otherResources, validateOnly)
      return { responses: [errorResult(errorCodes.INVALID_REQUEST, problem), ...responses] }
    }

    const { responses } = await change.forwardToController(resources, validateOnly)
    const isStored = !validateOnly && responses.find(isThisBroker)?.errorCode === errorCodes.NONE
    if (!isStored || (await waitForController(services, cordon, value))) return { responses }
    const message = `${CORDONED_LOG_DIRS} is stored, but the controller has not confirmed it yet`
    const timedOut = errorResult(errorCodes.REQUEST_TIMED_OUT, message)
    return {
      responses: responses.map((response) => (isThisBroker(response) ? timedOut : response)),
    }
  }
  return { ...change, forwardToController }
}

function validateCordonedDirs(cordon: LogDirCordon, value: string): string | null {
  const problem = cordon.validate(new BrokerSettings(new Map([[CORDONED_LOG_DIRS, value]])))
  return problem && `Cannot set ${CORDONED_LOG_DIRS}: ${problem}`
}

/**
 * Polls until this broker has applied `value` and its registration shows the cordon. Returns false
 * on timeout.
 */
async function waitForController(
  services: NodeServices,
  cordon: LogDirCordon,
  value: string | null,
): Promise<boolean> {
  const { clock } = services.io
  const deadlineMs = clock.monotonicMs() + WAIT_MS_MAX
  for (;;) {
    const applied = services.image().configs.ofBroker(services.nodeId).get(CORDONED_LOG_DIRS)
    if ((applied ?? null) === value && cordon.isKnownToController) return true
    if (clock.monotonicMs() >= deadlineMs) return false
    await sleep(clock, POLL_INTERVAL_MS)
  }
}
