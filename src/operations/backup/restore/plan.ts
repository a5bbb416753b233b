/**
 * Plans the restore of a cluster's nodes. All decisions and checks are made here, before anything
 * is written.
 */
import { dirname } from 'node:path'
import { formatSize, partitionName, present } from '#foundation/base'
import type { Io } from '#foundation/io'
import { METADATA_VERSION, topicSettings } from '#kafka/metadata'
import type { BrokerSettings, MetadataImage } from '#kafka/metadata'
import { ArchiveError, completeUntilMsOf, sizeOf, withStandIns } from '#storage/archive'
import type { ArchiveReader, Point, PointSummary } from '#storage/archive'
import type { LogSpec } from '#storage/log'
import { isRestoredClusterId, newUnpreparedClusterId, planFormat } from '#broker/quorum'
import type { FormatOptions } from '#broker/quorum'
import { damageWarnings, findDamage, missingRanges } from '../damage.ts'
import type { Damage } from '../damage.ts'
import { decodeMetadataFile } from '../metadata-file.ts'
import { logNameOf, METADATA_FILE } from '../names.ts'
import { hasSameContent, inspect, isReplicaName, notEmpty } from './directories.ts'
import type { FoundMarker, Marker } from './directories.ts'
import { RestoreError } from './error.ts'
import { clusterIdFor, defaultBrokers, fits, layOut } from './layout.ts'
import type { Agreement, Layout } from './layout.ts'
import { restoredRecords } from './metadata.ts'
import { isBroker } from './options.ts'
import type { RestoreOptions, RestoreReport, RestoreTarget } from './options.ts'
import { voterFlagsOf, votingMembers } from './voters.ts'
import { layoutWarnings, pointWarnings, unfinishedWarnings } from './warnings.ts'

export type RestoreDeps = Pick<Io, 'clock' | 'disk' | 'entropy'>

export interface Plan {
  readonly report: RestoreReport
  readonly point: Point
  readonly damage: Damage
  readonly formats: readonly FormatOptions[]
  readonly directories: readonly PlannedDirectory[]
}

export interface PlannedDirectory {
  readonly path: string
  readonly marker: Marker
  readonly earlier: FoundMarker | null
  readonly replicas: readonly PlannedReplica[]
}

interface PlannedReplica extends LogSpec {
  /** Its name in the archive. */
  readonly log: string
  readonly sizeBytes: number
}

/** @param nodes at least one */
export async function planRestore(
  deps: RestoreDeps,
  reader: ArchiveReader,
  nodes: readonly RestoreTarget[],
  options: RestoreOptions,
): Promise<Plan> {
  const first = present(nodes[0], 'A restore has a node')
  const markerOf = (path: string) => (options.assumesEmpty ? null : inspect(deps.disk, path))
  const found = new Map(nodes.flatMap(pathsOf).map((path) => [path, markerOf(path)]))
  const archiveId = reader.identity.id
  const earlier = [...found.values()].find((marker) => marker?.archiveId === archiveId) ?? null
  const { point, newerInexact } = await choosePoint(reader, options, earlier)
  const image = await readMetadata(reader, point)

  const layout = layOut(image, options.brokers ?? defaultBrokers(image, first, options))
  const suspendsRetention = options.suspendsRetention === true
  const damage = await damageOf(reader, point, options, earlier)
  const holesChecksum = damage.salvage.checksumOf()
  const voters = votingMembers(first, options)
  const agreement = {
    archiveId,
    pointId: point.id,
    layout,
    suspendsRetention,
    holesChecksum,
    voters,
  }
  const clusterId = chooseClusterId(deps, agreement, options, earlier)
  const nowMs = deps.clock.wallMs()
  const records = [...restoredRecords(image, { layout, suspendsRetention, nowMs })]
  const flags = voters.length > 0 ? voterFlagsOf(first, voters, clusterId) : options
  const formats = nodes.map((node) => ({ ...formatOf(node, image, clusterId, flags), records }))
  const directories = nodes.flatMap((node) => {
    const shares = spread(replicasOf(node, point, image, layout), node.dirs)
    const paths = pathsOf(node)
    const { nodeId } = node
    const ofNode = { archiveId, pointId: point.id, clusterId, nodeId, directoryCount: paths.length }
    return paths.map((path) => {
      const replicas = shares.get(path) ?? []
      const marker = { ...ofNode, ...contentsOf(replicas, damage) }
      return { path, marker, earlier: found.get(path) ?? null, replicas }
    })
  })
  const settings = settingsOf(first, image)
  const progress = progressOf(directories)

  const sizes = new Map(
    directories.flatMap((it) => it.replicas).map((it) => [it.log, it.sizeBytes]),
  )
  const report: RestoreReport = {
    archiveId,
    point: {
      id: point.id,
      timeMs: point.timeMs,
      isExact: point.isExact,
      completeUntilMs: completeUntilMsOf(point),
    },
    clusterId,
    brokers: layout.brokers,
    topicCount: image.topics.size,
    partitionCount: image.topics.partitionCount,
    sizeBytes: sum([...sizes.values()]),
    directories: [...found.keys()],
    found: progress,
    isResumed:
      progress === 'unfinished' && directories.some((it) => hasSameContent(it.earlier, it.marker)),
    missing: missingRanges(damage),
    damagedPacks: damage.packs,
    warnings: [
      ...pointWarnings(point, newerInexact),
      ...damageWarnings(
        damage,
        (topic) => topicSettings(image.configs.ofTopic(topic), settings).cleanupCompact,
      ),
      ...layoutWarnings(layout),
      ...unfinishedWarnings(image),
      ...directories.flatMap((directory) => spaceWarnings(deps, directory)),
    ],
  }
  return { report, point, damage, formats, directories }
}

/** The same command goes on with the same point, because other nodes may have it already. */
async function choosePoint(
  reader: ArchiveReader,
  { pointId, timeMs, mayBeInexact = false }: RestoreOptions,
  earlier: FoundMarker | null,
): Promise<{ point: Point; newerInexact: PointSummary | null }> {
  const id = pointId ?? (timeMs === undefined ? earlier?.pointId : undefined)
  const { point, newerInexact } = await reader.choose({ id, timeMs, mayBeInexact })
  return { point: withStandIns(await reader.load(point.id)), newerInexact }
}

/**
 * Each node checks the partitions of all nodes, so that equal cluster ids guarantee equal holes.
 * A rerun of the same command checks only the packs in which the interrupted run found damage.
 */
function damageOf(
  reader: ArchiveReader,
  point: Point,
  options: RestoreOptions,
  earlier: FoundMarker | null,
): Promise<Damage> {
  const known = earlier?.pointId === point.id ? (earlier.holes?.packs ?? []) : []
  const skipDamaged = options.skipDamaged === true && known.length > 0 ? known : options.skipDamaged
  return findDamage(reader, point, point.logs.keys(), { ...options, skipDamaged })
}

function contentsOf(
  replicas: readonly PlannedReplica[],
  { salvage, packs }: Damage,
): Pick<Marker, 'partitions' | 'holes'> {
  const checksum = salvage.checksumOf()
  const holed = replicas.filter(({ log }) => salvage.hasHoleIn(log)).map(({ name }) => name)
  return {
    partitions: replicas.map(({ name }) => name),
    holes: checksum === null ? undefined : { checksum, partitions: holed, packs },
  }
}

async function readMetadata(reader: ArchiveReader, point: Point): Promise<MetadataImage> {
  const bytes = await reader.readFile(point, METADATA_FILE)
  if (bytes !== null) return decodeMetadataFile(bytes)
  throw new ArchiveError('NO_POINT', `Cannot restore the point ${point.id}: it has no metadata`)
}

function chooseClusterId(
  { entropy }: RestoreDeps,
  agreement: Agreement,
  { clusterId: given, idBeginning }: RestoreOptions,
  earlier: FoundMarker | null,
): string {
  const known = given ?? earlier?.clusterId
  if (known !== undefined && fits(known, agreement)) return known
  if (given === undefined)
    return clusterIdFor(idBeginning ?? newUnpreparedClusterId(entropy), agreement)
  if (isRestoredClusterId(given)) {
    throw new RestoreError(
      'INVALID',
      `Cannot restore the point ${agreement.pointId} of the archive ${agreement.archiveId} to the brokers ${agreement.layout.brokers.map(({ id }) => id).join()} as the cluster ${given}: that id was made for another point, other brokers, other options or other damage. Run the command that --prepare has printed with it, or make a new id with --prepare`,
    )
  }
  throw new RestoreError(
    'INVALID',
    `Cannot use --cluster-id ${given}: no restore of the point ${agreement.pointId} with these --brokers, ${agreement.voters.length > 0 ? 'this --join, ' : ''}this retention and the same damage has made it. Leave it out on the first node, and run on the others the command which that one prints`,
  )
}

function formatOf(
  node: RestoreTarget,
  { features }: MetadataImage,
  clusterId: string,
  flags: RestoreOptions,
): FormatOptions {
  const format = planFormat(node, {
    clusterId,
    standalone: flags.standalone === true || node.standsAlone,
    noInitialControllers: flags.noInitialControllers === true,
    initialControllers: flags.initialControllers ?? null,
    ignoreFormatted: false,
    releaseVersion: null,
    features: [`${METADATA_VERSION}=${features.metadataVersion}`],
  })
  if (typeof format === 'string') throw new RestoreError('INVALID', format)
  return { ...format, features: new Map(features.levels), isRestore: true }
}

/** Leaves out the partitions that never had a record: a broker makes those itself. */
function replicasOf(
  node: RestoreTarget,
  point: Point,
  image: MetadataImage,
  { brokers, topics }: Layout,
): PlannedReplica[] {
  const ids = brokers.map(({ id }) => id)
  const problem = rolesProblem(node, ids)
  if (problem !== null) {
    throw new RestoreError(
      'INVALID',
      `Cannot restore to the brokers ${ids.join()}: node ${node.nodeId} ${problem}`,
    )
  }
  const settings = settingsOf(node, image)
  const expireProducersBeforeMs = point.timeMs - settings.get('producer.id.expiration.ms')
  return topics.flatMap(({ topic: { name: topic, id: topicId }, replicas }) => {
    const config = topicSettings(image.configs.ofTopic(topic), settings)
    return replicas.flatMap((holders, partition) => {
      const log = logNameOf({ topic, topicId, partition })
      const archived = point.logs.get(log)
      if (!holders.includes(node.nodeId) || archived === undefined || archived.end === 0) return []
      const { start, end } = archived
      const name = partitionName(topic, partition)
      if (!isReplicaName(name)) {
        const message = `Cannot restore the point ${point.id}: ${JSON.stringify(topic)} is no name of a topic`
        throw new RestoreError('INVALID', message)
      }
      return {
        log,
        name,
        topicId,
        start,
        end,
        config,
        expireProducersBeforeMs,
        sizeBytes: sizeOf(archived.extents),
      }
    })
  })
}

function rolesProblem(node: RestoreTarget, brokerIds: readonly number[]): string | null {
  const isListed = brokerIds.includes(node.nodeId)
  if (isListed !== isBroker(node))
    return isListed ? 'is no broker' : 'is a broker, and not among them'
  return node.standsAlone && brokerIds.length > 1
    ? 'has no process.roles, so it stands alone'
    : null
}

/** Gives each replica, the largest first, to the log dir that has least so far. */
function spread(
  replicas: readonly PlannedReplica[],
  paths: readonly string[],
): Map<string, PlannedReplica[]> {
  const shares = paths.map((path) => ({ path, sizeBytes: 0, replicas: [] as PlannedReplica[] }))
  for (const replica of replicas.toSorted((a, b) => b.sizeBytes - a.sizeBytes)) {
    const least = shares.reduce((a, b) => (b.sizeBytes < a.sizeBytes ? b : a))
    least.replicas.push(replica)
    least.sizeBytes += replica.sizeBytes
  }
  return new Map(shares.map((share) => [share.path, share.replicas]))
}

/** One finished marker proves that all directories were complete, if they are still the same ones. */
function progressOf(directories: readonly PlannedDirectory[]): RestoreReport['found'] {
  const finished = directories.find(({ earlier }) => earlier?.isFinished === true)
  if (!finished?.earlier)
    return directories.some(({ earlier }) => earlier) ? 'unfinished' : 'nothing'
  const isSame = directories.every(
    ({ earlier, marker }) =>
      earlier?.clusterId === marker.clusterId &&
      earlier.nodeId === marker.nodeId &&
      earlier.partitions.length === marker.partitions.length &&
      earlier.holes?.checksum === marker.holes?.checksum,
  )
  if (isSame) return 'finished'
  // This node was done before another met damage, and must now leave out the same records.
  const joinsDamage = directories.every(
    ({ earlier, marker }) =>
      earlier?.hasRun === false &&
      hasSameContent(earlier, marker) &&
      marker.holes !== undefined &&
      marker.holes.checksum !== earlier.holes?.checksum,
  )
  if (joinsDamage) return 'unfinished'
  const { pointId, nodeId } = finished.earlier
  throw notEmpty(
    finished.path,
    `it holds another restore, of the point ${pointId} for node ${nodeId}`,
  )
}

function spaceWarnings(
  { disk }: RestoreDeps,
  { path, earlier, replicas }: PlannedDirectory,
): string[] {
  if (earlier !== null) return []
  let mounted = path
  while (!disk.exists(mounted) && dirname(mounted) !== mounted) mounted = dirname(mounted)
  const { freeBytes } = disk.space(mounted)
  const sizeBytes = sum(replicas.map((replica) => replica.sizeBytes))
  if (sizeBytes <= freeBytes) return []
  return [`${path} needs ${formatSize(sizeBytes)}, but has ${formatSize(freeBytes)} free`]
}

export function pathsOf({ dirs, metadataLogDir }: RestoreTarget): string[] {
  return [...new Set([...dirs, metadataLogDir])]
}

function settingsOf({ settings }: RestoreTarget, { configs }: MetadataImage): BrokerSettings {
  return settings.withDynamic(new Map(), configs.ofDefaultBroker())
}

function sum(numbers: readonly number[]): number {
  return numbers.reduce((a, b) => a + b, 0)
}
