/**
 * AlterConfigs and IncrementalAlterConfigs for topics, brokers and groups
 * (ConfigurationControlManager in Apache Kafka). Each resource succeeds or fails on its own.
 */
import { INT16_MAX, OWNER_GUARD_KEY } from '#foundation/base'
import {
  ADDING_REPLICAS_KEY,
  checkDynamicBrokerConfigs,
  checkGroupConfigs,
  checkTopicConfigs,
  configResourceTypes,
  metadataRecord,
  REDUCED_REPLICAS_KEY,
  RESERVED_IDS_KEY,
  RESTORE_KEY,
  SHARE_VERSION,
  ERASURES_KEY,
  STAMPS_KEY,
} from '#kafka/metadata'
import type { ConfigResource, MetadataImage, MetadataRecord } from '#kafka/metadata'
import { errorCodes, errorMessage } from '#kafka/protocol'
import type {
  AlterConfigsRequest,
  AlterConfigsResponse,
  IncrementalAlterConfigsRequest,
} from '#kafka/protocol'
import { cordonChangeError } from '../brokers/cordon.ts'
import { errorFields, noError, splitRepeated } from '../decision.ts'
import type {
  ApiError,
  ControllerContext,
  Decision,
  RequestInfo,
  RequestOf,
  ResponseOf,
} from '../decision.ts'
import { clearEligible } from '../partitions/partition-change.ts'
import { topicNameProblem } from '../topics/topic-names.ts'
import { ELR_FEATURE, MIN_IN_SYNC_REPLICAS } from './activation.ts'
import { definitionOf, editConfigs, withChanges } from './config-edits.ts'
import type { ConfigChanges } from './config-edits.ts'
import { ownerRetentionError } from './owner-retention.ts'

type LegacyRequest = RequestOf<typeof AlterConfigsRequest>
type IncrementalRequest = RequestOf<typeof IncrementalAlterConfigsRequest>
/** IncrementalAlterConfigs answers in the same shape. */
type Response = ResponseOf<typeof AlterConfigsResponse>
type Route = Pick<RequestInfo, 'isDirectToController'>
type Values = ReadonlyMap<string, string>

/** The limit of a string in the protocol and in a record. Repeated APPENDs can reach it. */
const VALUE_SIZE_MAX = INT16_MAX

/** Changes single keys of a resource. */
export function incrementalAlterConfigs(
  image: MetadataImage,
  request: IncrementalRequest,
  context: ControllerContext,
  route: Route = {},
): Decision<Response> {
  return alter(image, request, context, route, ({ resourceType, configs }, current) =>
    editConfigs(resourceType, current, configs),
  )
}

/** Replaces the whole configuration of a resource; see {@link replaceConfigs}. */
export function alterConfigs(
  image: MetadataImage,
  request: LegacyRequest,
  context: ControllerContext,
  route: Route = {},
): Decision<Response> {
  return alter(image, request, context, route, ({ resourceType, configs }, current) =>
    replaceConfigs(resourceType, current, configs),
  )
}

/** The controller, backup, restore and the schema registry set these to protect records, and no operator's list of settings names them. */
const MARKS: readonly string[] = [
  ADDING_REPLICAS_KEY,
  REDUCED_REPLICAS_KEY,
  RESERVED_IDS_KEY,
  RESTORE_KEY,
  STAMPS_KEY,
  ERASURES_KEY,
  'backup.archive.begun',
  'backup.restored.at.ms',
  'retention.suspended',
]

/**
 * Removes the keys that are missing from the request, except those that this version does not know:
 * a client may be unable to set them again. The {@link MARKS} stay too. IncrementalAlterConfigs
 * removes them by name.
 */
export function replaceConfigs(
  resourceType: number,
  current: Values,
  configs: LegacyRequest['resources'][number]['configs'],
): ConfigChanges | ApiError {
  const changes = new Map<string, string | null>()
  for (const { name, value } of configs) {
    if (changes.has(name) || value === null) {
      const message = `Cannot set ${name}: wanted one value, found ${value === null ? 'null' : 'more'}`
      return { code: errorCodes.INVALID_REQUEST, message }
    }
    changes.set(name, value)
  }
  for (const name of current.keys()) {
    const stays = changes.has(name) || MARKS.includes(name)
    if (!stays && definitionOf(resourceType, name)) changes.set(name, null)
  }
  return changes
}

interface NamedResource {
  readonly resourceType: number
  readonly resourceName: string
}

function answer(
  { resourceType, resourceName }: NamedResource,
  error: ApiError | null,
): Response['responses'][number] {
  return { ...errorFields(error ?? noError), resourceType, resourceName }
}

function alter<R extends NamedResource>(
  image: MetadataImage,
  request: { readonly resources: readonly R[]; readonly validateOnly: boolean },
  context: ControllerContext,
  route: Route,
  changesOf: (resource: R, current: Values) => ConfigChanges | ApiError,
): Decision<Response> {
  const { unique, repeated } = splitRepeated(
    request.resources,
    ({ resourceType, resourceName }) => `${resourceType}:${resourceName}`,
  )
  const twice = 'The resource is named more than once'
  const responses = repeated.map((resource) => answer(resource, invalidRequest(twice)))
  const records: MetadataRecord[] = []
  for (const resource of unique) {
    const { resourceType: type, resourceName: name } = resource
    const current = image.configs.of(type, name)
    const changes = changesOf(resource, current)
    const error =
      'code' in changes
        ? changes
        : (changesError(image, { type, name }, current, changes, context, route) ??
          ownerRetentionError(image, { type, name }, changes, context.broker))
    responses.push(answer(resource, error))
    if (error === null && !('code' in changes)) {
      records.push(...changeRecords(image, { type, name }, current, changes))
    }
  }
  return { records: request.validateOnly ? [] : records, response: { responses } }
}

function invalidRequest(message: string): ApiError {
  return { code: errorCodes.INVALID_REQUEST, message }
}

function changesError(
  image: MetadataImage,
  resource: ConfigResource,
  current: Values,
  changes: ConfigChanges,
  context: ControllerContext,
  { isDirectToController = false }: Route,
): ApiError | null {
  for (const [key, value] of changes) {
    if (value !== null && Buffer.byteLength(value) > VALUE_SIZE_MAX) return tooLong(key)
  }
  switch (resource.type) {
    case configResourceTypes.TOPIC:
      return topicError(image, resource.name, current, changes, context)
    case configResourceTypes.BROKER:
      return (
        brokerError(image, resource.name, current, changes) ??
        cordonChangeError(image, current, changes, isDirectToController)
      )
    case configResourceTypes.GROUP:
      return groupError(image, resource.name, current, changes, context)
    default:
      return invalidRequest(`Resources of type ${resource.type} have no configuration here`)
  }
}

function tooLong(key: string): ApiError {
  const message = `Cannot set ${key}: the value would have more than ${VALUE_SIZE_MAX} bytes`
  return { code: errorCodes.INVALID_CONFIG, message }
}

/** The check sees all values of the topic, because they must fit each other. */
function topicError(
  image: MetadataImage,
  name: string,
  current: Values,
  changes: ConfigChanges,
  { broker }: ControllerContext,
): ApiError | null {
  if (name === '') return invalidRequest('There is no default resource for topics')
  const problem = topicNameProblem(name)
  if (problem !== null) return { code: errorCodes.INVALID_TOPIC_EXCEPTION, message: problem }
  if (image.topics.byName(name) === undefined) {
    const code = errorCodes.UNKNOWN_TOPIC_OR_PARTITION
    return { code, message: errorMessage(code) }
  }
  const mark = changes.get(RESTORE_KEY) ?? null
  if (mark !== null && mark !== current.get(RESTORE_KEY)) {
    const message = `Cannot set ${RESTORE_KEY}: only a new topic can be restored`
    return { code: errorCodes.INVALID_CONFIG, message }
  }
  return configError(checkTopicConfigs(withChanges(current, changes), broker, current))
}

/** The group need not exist, so that its first member already finds its settings. */
function groupError(
  { features }: MetadataImage,
  name: string,
  current: Values,
  changes: ConfigChanges,
  { broker }: ControllerContext,
): ApiError | null {
  if (name === '') return invalidRequest('There is no default resource for groups')
  const cluster = { broker, shareVersion: features.level(SHARE_VERSION) }
  return configError(checkGroupConfigs(withChanges(current, changes), current, cluster))
}

function brokerError(
  image: MetadataImage,
  name: string,
  current: Values,
  changes: ConfigChanges,
): ApiError | null {
  // No broker would read the values of '01'.
  if (name !== '' && !/^(0|[1-9]\d*)$/.test(name)) {
    return invalidRequest(`'${name}' is not the id of a broker`)
  }
  if (name !== '' && image.cluster.broker(Number(name)) === undefined) {
    const message = `Broker ${name} is not registered`
    return { code: errorCodes.BROKER_ID_NOT_REGISTERED, message }
  }
  const fixed = minInSyncReplicasError(image, name, changes)
  if (fixed !== null) return fixed
  const values = new Map<string, string>()
  for (const [key, value] of changes) {
    // AlterConfigs repeats the stored values, also those that only other software accepts.
    if (value !== null && value !== current.get(key)) values.set(key, value)
  }
  const problems = checkDynamicBrokerConfigs(values, name === '' ? 'default' : 'broker')
  // Not INVALID_CONFIG as for topics: KAFKA-13609.
  return problems.length === 0 ? null : invalidRequest(messagesOf(problems))
}

/**
 * With eligible leader replicas there is one value for the whole cluster (KIP-966): once it is
 * set it stays, and brokers have none.
 */
function minInSyncReplicasError(
  image: MetadataImage,
  name: string,
  changes: ConfigChanges,
): ApiError | null {
  if (!hasElr(image) || !changes.has(MIN_IN_SYNC_REPLICAS)) return null
  const code = errorCodes.INVALID_CONFIG
  const why = 'with eligible leader replicas there is one value, for all brokers'
  if (name !== '') {
    return { code, message: `Cannot set ${MIN_IN_SYNC_REPLICAS} for broker ${name}: ${why}` }
  }
  const isStored = image.configs.ofDefaultBroker().has(MIN_IN_SYNC_REPLICAS)
  if (changes.get(MIN_IN_SYNC_REPLICAS) !== null || !isStored) return null
  return { code, message: `Cannot take ${MIN_IN_SYNC_REPLICAS} away: ${why}` }
}

function hasElr(image: MetadataImage): boolean {
  return image.features.level(ELR_FEATURE) > 0
}

function configError(problems: readonly Problem[]): ApiError | null {
  if (problems.length === 0) return null
  return { code: errorCodes.INVALID_CONFIG, message: messagesOf(problems) }
}

interface Problem {
  readonly message: string
}

function messagesOf(problems: readonly Problem[]): string {
  return problems.map(({ message }) => message).join('; ')
}

/**
 * An unchanged broker value still gets a record, so that brokers reload the file that it names
 * (KAFKA-14136).
 */
export function* changeRecords(
  image: MetadataImage,
  { type, name }: ConfigResource,
  current: Values,
  changes: ConfigChanges,
): Generator<MetadataRecord> {
  const isBroker = type === configResourceTypes.BROKER
  for (const [key, value] of changes) {
    const isSame = value === (current.get(key) ?? null)
    if (isSame && (!isBroker || key === OWNER_GUARD_KEY)) continue
    yield metadataRecord('config', { resourceType: type, resourceName: name, name: key, value })
    if (key === MIN_IN_SYNC_REPLICAS && !isSame && hasElr(image)) {
      yield* clearEligible(image, isBroker ? '' : name)
    }
  }
}
