/**
 * UpdateFeatures (FeatureControlManager in Apache Kafka; KIP-584, KIP-778): raises and lowers
 * finalized feature levels. A request succeeds or fails as a whole.
 */
import { UNREGISTERED_CONTROLLER_TEXT } from '#foundation/base'
import {
  KRAFT_VERSION,
  KRAFT_VERSION_1_SINCE,
  METADATA_VERSION,
  METADATA_VERSION_MIN,
  metadataRecord,
  metadataVersionName,
  supportedFeatures,
} from '#kafka/metadata'
import type { FeatureRange, MetadataImage, MetadataRecord } from '#kafka/metadata'
import { errorCodes, UpdateFeaturesApi } from '#kafka/protocol'
import type { UpdateFeaturesRequest, UpdateFeaturesResponse } from '#kafka/protocol'
import { errorResponse, noError } from '../decision.ts'
import type {
  ApiError,
  ControllerContext,
  Decision,
  RequestInfo,
  RequestOf,
  ResponseOf,
} from '../decision.ts'
import { clearEligible } from '../partitions/partition-change.ts'
import { ELR_RECORDS_SINCE } from '../partitions/topic-rules.ts'
import { ELR_FEATURE, elrSafetyRecords } from './activation.ts'

type Request = RequestOf<typeof UpdateFeaturesRequest>
type Response = ResponseOf<typeof UpdateFeaturesResponse>
type Update = Request['featureUpdates'][number]

const kinds = { UPGRADE: 1, SAFE_DOWNGRADE: 2, UNSAFE_DOWNGRADE: 3 } as const
const NOTHING: FeatureRange = { min: 0, max: 0 }
/** The first metadata.version in which controllers register their supported features. */
const CONTROLLERS_REGISTER_SINCE = 15
/** In version 0 a downgrade is a flag. */
const KINDS_SINCE = 1
/**
 * Levels of metadata.version that brought new forms of records: going below one of them would lose
 * something.
 */
const LEVELS_WITH_NEW_RECORDS = [8, 11, 13, 14, 15, 17, 23, 30, 32, 33]

export function updateFeatures(
  image: MetadataImage,
  request: Request,
  context: ControllerContext,
  { apiVersion }: Pick<RequestInfo, 'apiVersion'>,
): Decision<Response> {
  const { nodeId, voterIds, broker, kraftVersion } = context
  const proposed = new Map<string, number>(image.features.levels)
  for (const { feature, maxVersionLevel } of request.featureUpdates) {
    proposed.set(feature, maxVersionLevel)
  }
  const records: MetadataRecord[] = []
  // Each feature once, however often it was named, as in Kafka.
  const updates = new Map(request.featureUpdates.map((update) => [update.feature, update]))
  for (const update of updates.values()) {
    const kind = kindOf(update, apiVersion)
    const problem =
      problemOf(image, update, kind, proposed, context) ??
      unsupportedBy(image, update, nodeId, voterIds)
    if (problem !== null) {
      const { feature, maxVersionLevel } = update
      const message = `Invalid update version ${maxVersionLevel} for feature ${feature}. ${problem}`
      const error = { code: errorCodes.INVALID_UPDATE_VERSION, message }
      return { records: [], response: errorResponse(UpdateFeaturesApi, request, error) }
    }
    const { feature: name, maxVersionLevel: featureLevel } = update
    if (name === KRAFT_VERSION) continue
    records.push(metadataRecord('featureLevel', { name, featureLevel }))
    if (name !== ELR_FEATURE || featureLevel === image.features.level(name)) continue
    if (featureLevel > 0) records.push(...elrSafetyRecords(image, broker))
    else records.push(...clearEligible(image, ''))
  }
  const response = success([...updates.keys()])
  if (request.validateOnly) return { records: [], response }
  const upgradesQuorum = (updates.get(KRAFT_VERSION)?.maxVersionLevel ?? 0) > kraftVersion
  return { records, response, upgradesQuorum }
}

/**
 * Refuses a request that needs a higher metadata.version, and says how to get it. Null if the
 * cluster has that level.
 *
 * @param what begins the message
 */
export function levelRefusal(
  { features }: MetadataImage,
  level: number,
  what: string,
): ApiError | null {
  if (features.metadataVersion >= level) return null
  const [needed, found] = [level, features.metadataVersion].map(metadataVersionName)
  const message =
    `${what} needs metadata.version ${needed}, and the cluster has ${found}. ` +
    `'highwater feature upgrade metadata.version=${needed}' raises it for good: older releases of Highwater and Apache Kafka cannot run in the cluster afterwards`
  return { code: errorCodes.UNSUPPORTED_VERSION, message }
}

/** Response versions 0 and 1 also have a result for each feature. */
function success(features: readonly string[]): Response {
  const { code: errorCode, message: errorMessage } = noError
  const results = features.map((feature) => ({ feature, errorCode, errorMessage }))
  return { errorCode, errorMessage, results }
}

function kindOf({ upgradeType, allowDowngrade }: Update, apiVersion: number): number {
  if (apiVersion >= KINDS_SINCE) return upgradeType
  return allowDowngrade ? kinds.SAFE_DOWNGRADE : kinds.UPGRADE
}

function problemOf(
  { features }: MetadataImage,
  { feature, maxVersionLevel: level }: Update,
  kind: number,
  proposed: ReadonlyMap<string, number>,
  context: ControllerContext,
): string | null {
  if (!Object.values<number>(kinds).includes(kind)) {
    return 'The controller does not support the given upgrade type.'
  }
  const isMetadata = feature === METADATA_VERSION
  const current = isMetadata ? features.metadataVersion : features.level(feature)
  if (level < 0) return 'A feature version cannot be less than 0.'
  const metadataVersion = proposed.get(METADATA_VERSION) ?? features.metadataVersion
  if (feature === KRAFT_VERSION) return kraftVersionProblem(level, kind, metadataVersion, context)
  if (level < current && kind === kinds.UPGRADE) {
    return 'Going down needs a safe or unsafe downgrade.'
  }
  if (level > current && kind !== kinds.UPGRADE) return 'A downgrade does not go up.'
  if (isMetadata) return metadataVersionProblem(current, level)
  if (feature === ELR_FEATURE && level > 0 && metadataVersion < ELR_RECORDS_SINCE) {
    return `It needs a metadata.version of ${metadataVersionName(ELR_RECORDS_SINCE)} or more.`
  }
  return null
}

function kraftVersionProblem(
  level: number,
  kind: number,
  metadataVersion: number,
  { kraftVersion, quorumUpgradeProblem }: ControllerContext,
): string | null {
  if (level === kraftVersion) return null
  if (level < kraftVersion) return 'It cannot be lowered.'
  if (kind !== kinds.UPGRADE) return 'A downgrade does not go up.'
  if (metadataVersion < KRAFT_VERSION_1_SINCE) {
    return `It needs a metadata.version of ${metadataVersionName(KRAFT_VERSION_1_SINCE)} or more.`
  }
  return kraftVersion === 0 ? quorumUpgradeProblem() : null
}

function metadataVersionProblem(current: number, level: number): string | null {
  if (level < METADATA_VERSION_MIN) {
    return `The least metadata.version is ${metadataVersionName(METADATA_VERSION_MIN)}.`
  }
  const lost = LEVELS_WITH_NEW_RECORDS.find((one) => one > level && one <= current)
  if (lost === undefined) return null
  return `Records of ${metadataVersionName(lost)} would be lost: such a downgrade is not supported.`
}

/** Every broker and controller must support the level. An unregistered voter blocks the update. */
function unsupportedBy(
  { cluster, features }: MetadataImage,
  { feature, maxVersionLevel: level }: Update,
  nodeId: number,
  voterIds: readonly number[],
): string | null {
  const problem = (who: string, range: FeatureRange = NOTHING): string | null => {
    if (level >= range.min && level <= range.max) return null
    return `${who} supports only versions ${range.min} to ${range.max}.`
  }
  const own = problem('The controller', supportedFeatures.get(feature))
  if (own !== null) return own
  for (const broker of cluster.brokers.values()) {
    const found = problem(`Broker ${broker.id}`, broker.features.get(feature))
    if (found !== null) return found
  }
  if (features.metadataVersion < CONTROLLERS_REGISTER_SINCE) return null
  for (const controller of cluster.controllers.values()) {
    if (controller.id === nodeId) continue
    const found = problem(`Controller ${controller.id}`, controller.features.get(feature))
    if (found === null) continue
    if (voterIds.includes(controller.id)) return found
    return `${found} It does not vote: upgrade it, or unregister it if it is gone.`
  }
  const silent = voterIds.find((id) => id !== nodeId && cluster.controllers.get(id) === undefined)
  return silent === undefined ? null : `Controller ${silent} ${UNREGISTERED_CONTROLLER_TEXT}.`
}
