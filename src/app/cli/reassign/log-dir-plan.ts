/**
 * Derives from a reassignment plan the log dir moves to request from the brokers, finds replicas in
 * the wrong log dir, and plans the moves that empty cordoned log dirs. Pure.
 */
import { comparePartitions, formatSize, partitionName } from '#foundation/base'
import { errorCodes } from '#kafka/protocol'
import { KafkaError } from '#client'
import { isBrokerCordoned, placesOf } from '#client/admin'
import type { LogDir, LogDirMove, LogDirs, ReplicaDir } from '#client/admin'
import type { Move, Placement } from './planner.ts'

/** The replicas for which the plan names a log dir. */
export function namedDirs(plan: readonly Placement[]): ReplicaDir[] {
  return plan.flatMap(({ topic, partition, replicas, logDirs }) =>
    replicas.flatMap((broker, index) => {
      const logDir = logDirs?.[index] ?? null
      return logDir === null ? [] : { topic, partition, broker, logDir }
    }),
  )
}

/** Whether the move leaves the partition on its brokers, and only names their log dirs. */
export function isOnlyDirs({ from, replicas, logDirs }: Move): boolean {
  return logDirs !== undefined && from.join() === replicas.join()
}

/**
 * Sorts the named dirs into those to ask for and those to skip. A move between brokers goes on
 * without the dir of a broker that is down. A move that is only about dirs cannot.
 */
export function dirsToAsk(
  moves: readonly Move[],
  upIds: readonly number[],
): Record<'asked' | 'skipped', ReplicaDir[]> {
  const between = namedDirs(moves.filter((it) => !isOnlyDirs(it)))
  const isUp = ({ broker }: ReplicaDir): boolean => upIds.includes(broker)
  return {
    asked: [...namedDirs(moves.filter(isOnlyDirs)), ...between.filter(isUp)],
    skipped: between.filter((it) => !isUp(it)),
  }
}

/** Names the log dir in which each replica is now, if its broker has said so and has a choice. */
export function withPresentDirs(plan: readonly Placement[], logDirs: LogDirs): Placement[] {
  const placeOf = placesOf(logDirs)
  return plan.map((it) => ({
    ...it,
    logDirs: it.replicas.map((id) =>
      logDirs.get(id)?.length === 1 ? null : (placeOf(it, id)?.logDir ?? null),
    ),
  }))
}

/**
 * What to ask of the brokers, so that the replicas end in the wanted dirs. Leaves out what needs no
 * request, so such a plan also runs on brokers that cannot move replicas between log dirs.
 *
 * @throws KafkaError for a dir that is unknown, offline or cordoned
 */
export function logDirMovesOf(wanted: readonly ReplicaDir[], logDirs: LogDirs): LogDirMove[] {
  const placeOf = placesOf(logDirs)
  return wanted.flatMap((it) => {
    const dirs = logDirs.get(it.broker)
    const place = placeOf(it, it.broker)
    const isThere = place !== undefined && isSameDir(place.logDir, it.logDir)
    if (isThere && place.move === null) return []
    const logDir = isThere ? place.logDir : dirs === undefined ? it.logDir : usableDir(it, dirs)
    if (dirs?.length === 1) return []
    const totalBytes = place?.sizeBytes ?? 0
    return { ...it, logDir, from: place?.logDir ?? null, copiedBytes: 0, totalBytes }
  })
}

/** The broker's own spelling of the dir. */
function usableDir(wanted: ReplicaDir, dirs: readonly LogDir[]): string {
  const action = `move ${partitionName(wanted)} to ${wanted.logDir} on broker ${wanted.broker}`
  const dir = dirs.find(({ path }) => isSameDir(path, wanted.logDir))
  if (dir === undefined) {
    const why = `its log dirs are ${dirs.map(({ path }) => path).join(', ')}`
    throw new KafkaError(errorCodes.LOG_DIR_NOT_FOUND, action, why)
  }
  if (dir.error !== null)
    throw new KafkaError(errorCodes.KAFKA_STORAGE_ERROR, action, 'that log dir is offline')
  if (dir.isCordoned)
    throw new KafkaError(errorCodes.INVALID_REPLICA_ASSIGNMENT, action, 'that log dir is cordoned')
  return dir.path
}

function isSameDir(path: string, given: string): boolean {
  return path === given || path === given.replace(/[/\\]$/, '')
}

/** A replica that is not in the log dir that the plan names, and not on its way there. */
export interface Misplaced extends ReplicaDir {
  /** Where it is, or is moving to. Null if its broker does not show it. */
  readonly found: string | null
}

export function misplacedOf(wanted: readonly ReplicaDir[], logDirs: LogDirs): Misplaced[] {
  const placeOf = placesOf(logDirs)
  return wanted.flatMap(({ topic, partition, broker, logDir }) => {
    const place = placeOf({ topic, partition }, broker)
    const found = place?.move?.logDir ?? place?.logDir ?? null
    const isRight = found !== null && isSameDir(found, logDir)
    return isRight ? [] : { topic, partition, broker, logDir, found }
  })
}

export function misplacedText(it: Misplaced): string {
  const where = it.found === null ? 'is in no log dir that can be seen' : `is in ${it.found}`
  return `${partitionName(it)} on broker ${it.broker} ${where}; the plan says ${it.logDir}`
}

/** A replica counts as at least this large, so that empty ones are spread too. */
const REPLICA_BYTES_MIN = 1024 ** 2

/**
 * Moves the replicas of cordoned log dirs into their broker's other dirs: the largest first, each
 * into the dir with the most room. Leaves out brokers that are wholly cordoned.
 *
 * @throws RangeError if a replica does not fit
 */
export function planEmptyingDirs(logDirs: LogDirs): LogDirMove[] {
  return [...logDirs]
    .flatMap(([broker, dirs]) => (isBrokerCordoned(dirs) ? [] : emptyDirsOf(broker, dirs)))
    .sort((a, b) => comparePartitions(a, b) || a.broker - b.broker)
}

function emptyDirsOf(broker: number, dirs: readonly LogDir[]): LogDirMove[] {
  const rooms = dirs
    .filter(({ error, isCordoned }) => error === null && !isCordoned)
    .map(({ path, usableBytes }) => ({ path, bytes: usableBytes ?? Number.MAX_SAFE_INTEGER }))
  return dirs
    .filter(({ isCordoned }) => isCordoned)
    .flatMap(({ path, replicas }) => replicas.map((it) => ({ ...it, from: path })))
    .filter(({ isFuture }) => !isFuture)
    .sort((a, b) => b.sizeBytes - a.sizeBytes)
    .map(({ topic, partition, from, sizeBytes }) => {
      const [room] = rooms.sort((a, b) => b.bytes - a.bytes)
      if (room === undefined || room.bytes < sizeBytes) {
        throw new RangeError(
          `Cannot empty ${from} of broker ${broker}: its other log dirs have no room for ${partitionName(topic, partition)} (${formatSize(sizeBytes)})`,
        )
      }
      room.bytes -= Math.max(sizeBytes, REPLICA_BYTES_MIN)
      const logDir = room.path
      return { topic, partition, broker, from, logDir, copiedBytes: 0, totalBytes: sizeBytes }
    })
}

/** The plan for these moves. `placements` says on which brokers the partitions are. */
export function planOfDirs(
  placements: readonly Placement[],
  moves: readonly ReplicaDir[],
): Placement[] {
  const byName = Map.groupBy(moves, (it) => partitionName(it))
  return placements.flatMap(({ topic, partition, replicas }) => {
    const own = byName.get(partitionName(topic, partition))
    if (own === undefined) return []
    const logDirs = replicas.map((id) => own.find(({ broker }) => broker === id)?.logDir ?? null)
    return { topic, partition, replicas, logDirs }
  })
}
