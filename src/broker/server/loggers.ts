/**
 * The configuration resource BROKER_LOGGER (KIP-412; RuntimeLoggerManager in Apache Kafka). Each
 * node handles requests for its own loggers. A change is not persisted, and lasts until the node
 * restarts. A `Threshold` is a logger's configured level, from TRACE to FATAL.
 */
import { present } from '#foundation/base'
import { isThreshold, LOGGERS, ROOT_LOGGER, THRESHOLDS } from '#foundation/io'
import type { Io, LogLevels, Threshold } from '#foundation/io'
import type { Decoded, Draft } from '#kafka/codec'
import { configResourceTypes, describeLogger } from '#kafka/metadata'
import type { DescribedConfig } from '#kafka/metadata'
import { errorCodes } from '#kafka/protocol'
import type { AlterConfigsResponse, IncrementalAlterConfigsRequest } from '#kafka/protocol'
import { errorFields } from '#broker/controller'
import type { RequestContext } from './handler.ts'
import { inRequestOrder } from './resource-order.ts'
import type { NodeServices } from './services.ts'

type Request = Decoded<typeof IncrementalAlterConfigsRequest>
type Response = Draft<typeof AlterConfigsResponse>
type Resource = Request['resources'][number]
type Change = Resource['configs'][number]

interface ValidationError {
  readonly code: number
  readonly message: string
}

const ACCEPTED = { code: errorCodes.NONE, message: null }
const CLIENT_ID_LENGTH_MAX = 255
const SET = 0
const DELETE = 1

/** @param names the loggers to describe, or null for all */
export function describeLoggers(
  { io }: NodeServices,
  names: readonly string[] | null,
): DescribedConfig[] {
  return LOGGERS.filter((name) => names?.includes(name) ?? true).map((name) => {
    const scope = name === ROOT_LOGGER ? 'unless a logger overrides it' : `for the events ${name}.*`
    return describeLogger(
      name,
      levelsOf(io).get(name),
      `The minimum level that this node logs, ${scope}.`,
    )
  })
}

/**
 * Applies the request's BROKER_LOGGER changes on this node, and passes its other resources to
 * `alterOtherResources`.
 */
export async function alterWithLoggers(
  services: NodeServices,
  request: Request,
  context: RequestContext,
  alterOtherResources: (remainingRequest: Request) => Response | Promise<Response>,
): Promise<Response> {
  const loggers = request.resources.filter(isLoggerResource)
  if (loggers.length === 0) return alterOtherResources(request)
  const isDuplicate =
    loggers.filter((resource) => resource.resourceName === String(services.nodeId)).length > 1
  const loggerResponses = loggers.map((resource) => {
    const { resourceType, resourceName, configs } = resource
    const error = validateResource(resource, services.nodeId, isDuplicate)
    if (error === null && !request.validateOnly) applyLevelChanges(services, configs, context)
    return { resourceType, resourceName, ...errorFields(error ?? ACCEPTED) }
  })
  const resources = request.resources.filter((resource) => !isLoggerResource(resource))
  const otherResponses =
    resources.length === 0 ? [] : (await alterOtherResources({ ...request, resources })).responses
  return { responses: inRequestOrder(request.resources, [...loggerResponses, ...otherResponses]) }
}

function levelsOf({ telemetry }: Io): LogLevels {
  return present(telemetry.levels, "A node's telemetry has levels")
}

export function isLoggerResource({ resourceType }: Pick<Resource, 'resourceType'>): boolean {
  return resourceType === configResourceTypes.BROKER_LOGGER
}

function validateResource(
  { resourceName, configs }: Resource,
  nodeId: number,
  isDuplicate: boolean,
): ValidationError | null {
  if (resourceName !== String(nodeId)) {
    return invalidRequest(`Cannot change the loggers of node '${resourceName}' at node ${nodeId}`)
  }
  if (isDuplicate) return invalidRequest('The resource is named more than once')
  if (new Set(configs.map(({ name }) => name)).size < configs.length) {
    return invalidRequest('A logger is named more than once')
  }
  for (const change of configs) {
    const error = validateChange(change)
    if (error !== null) return error
  }
  return null
}

function validateChange({ name, configOperation, value }: Change): ValidationError | null {
  if (configOperation !== SET && configOperation !== DELETE) {
    return invalidRequest('Cannot append to a log level or subtract from it: set or delete it')
  }
  if (configOperation === SET && value === null) return invalidRequest('Cannot set a level to null')
  if (!LOGGERS.includes(name)) {
    return invalidConfig(`There is no logger '${name}': the loggers are ${LOGGERS.join(', ')}`)
  }
  if (configOperation === DELETE) {
    return name === ROOT_LOGGER ? invalidRequest(`Cannot delete the level of ${name}`) : null
  }
  if (isThreshold(value ?? '')) return null
  return invalidConfig(`Cannot set ${name} to '${value}': the levels are ${THRESHOLDS.join(', ')}`)
}

function applyLevelChanges(
  { io }: NodeServices,
  changes: readonly Change[],
  { session, clientId: wholeId }: RequestContext,
): void {
  const { principal, clientHost: host } = session
  const clientId = wholeId.slice(0, CLIENT_ID_LENGTH_MAX)
  const logLevels = levelsOf(io)
  if (changes.length === 0) return
  const descriptions = changes.map(({ name, configOperation, value }) =>
    configOperation === SET ? `${name} to ${value}` : `${name} to that of ${ROOT_LOGGER}`,
  )
  const message = `${JSON.stringify(principal)} sets the log level of ${descriptions.join(', ')}`
  const logChange = (): void =>
    io.telemetry.log('warn', 'config.log_levels', message, { principal, clientId, host })
  // Log the change if either the old or the new level allows it, so that the log explains why later
  // messages are missing.
  const isEnabledAtOldLevel = logLevels.isEnabled('warn', 'config')
  if (isEnabledAtOldLevel) logChange()
  for (const { name, configOperation, value } of changes) {
    if (configOperation === SET) logLevels.set(name, value as Threshold)
    else logLevels.unset(name)
  }
  if (!isEnabledAtOldLevel) logChange()
}

function invalidRequest(message: string): ValidationError {
  return { code: errorCodes.INVALID_REQUEST, message }
}

function invalidConfig(message: string): ValidationError {
  return { code: errorCodes.INVALID_CONFIG, message }
}
