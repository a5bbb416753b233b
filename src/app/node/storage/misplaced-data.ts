/**
 * Prevents a node from starting empty when its data is in a directory other than `log.dirs`, for
 * example after a switch to another container image.
 */
import { posix } from 'node:path'
import { manualPage } from '#foundation/base'
import { realPathSoFar } from '#foundation/io'
import type { Disk } from '#foundation/io'
import { ConfigError } from '../config/config-error.ts'
import type { PropertySource } from '../config/server-properties.ts'
import { someOf, unlessUnreadable } from './evidence.ts'
import { whyNotToCreate } from './folder-names.ts'

/** Bitnami's volume has its node in `kafka/data`. */
const DEPTH_MAX = 2
/** Of each folder. A volume may hold anything, and must not hold up the start. */
const SUBFOLDERS_MAX = 50
const NO_VOLUME = /^\/($|(proc|sys|dev)(\/|$))/
const page = (): string => manualPage('docs/operations/deploy.md', 'In place of another image')

/** Throws ConfigError for a directory that is missing, and whose path looks like a mistake. */
export function checkFolderNames(disk: Disk, dirs: readonly string[]): void {
  const reasons = dirs.flatMap((dir) => whyNotToCreate(disk, dir) ?? [])
  if (reasons.length > 0) throw new ConfigError(reasons.join('\n'))
}

/**
 * Call it before anything is created. Throws ConfigError, and returns warnings.
 *
 * @param dirs all directories of the node
 */
export function checkDataPlace(
  disk: Disk,
  dirs: readonly string[],
  sources: readonly PropertySource[],
): string[] {
  checkFolderNames(disk, dirs)
  const [volumes] = sources.some(({ origin }) => origin === 'image')
    ? unlessUnreadable(() => readVolumes(disk))
    : []
  const outside = volumes === undefined ? [] : dirs.filter((dir) => !isOnVolume(dir, volumes))
  checkNewDirsOutside(disk, dirs, outside, volumes ?? [])
  const warnings: string[] = []
  if (!dirs.some((dir) => isFormatted(disk, dir))) {
    const [below, beside] = [nodesIn(disk, dirs), nodesIn(disk, volumes ?? [])]
    const found = `there is a node's data in ${someOf(below.length > 0 ? below : beside)}`
    // Several nodes may share a volume, but then each names its folder.
    if (below.length > 0 || (beside.length > 0 && !namesLogDirs(sources))) {
      throw new ConfigError(
        `Cannot format ${dirs.join(', ')}: ${found}. Name that folder in log.dirs to use it, or an empty one to begin anew (${page()})`,
      )
    }
    if (beside.length > 0) {
      warnings.push(
        `This node begins empty in ${dirs.join(', ')}, but ${found}. To use that data, stop this node before clients write to it, and name that folder in log.dirs (${page()})`,
      )
    }
  }
  for (const dir of outside) {
    warnings.push(
      `${dir} is on no volume, so its data is deleted with the container. To keep it, stop the node, copy the folder into a volume, and mount that there`,
    )
  }
  return warnings
}

/**
 * A volume that holds a node shows that the data is meant to outlive the container. A directory
 * outside the volumes that is already formatted may have the only copy of records, so it still starts.
 *
 * @param outside those of `dirs` that are on no volume
 */
function checkNewDirsOutside(
  disk: Disk,
  dirs: readonly string[],
  outside: readonly string[],
  volumes: readonly string[],
): void {
  const unformatted = outside.filter((dir) => !isFormatted(disk, dir))
  if (unformatted.length === 0) return
  const nodes = nodesIn(disk, [...volumes, ...dirs.filter((dir) => !outside.includes(dir))])
  if (nodes.length === 0) return
  throw new ConfigError(
    `Cannot format ${unformatted.join(', ')}: it is on no volume, so its data would be deleted with the container, and there is a node's data in ${someOf(nodes)}. Name that folder in log.dirs (KAFKA_LOG_DIRS) to use it, and put every other directory on a volume too (${page()})`,
  )
}

function isOnVolume(dir: string, volumes: readonly string[]): boolean {
  const path = `${realPathSoFar(dir)}/`
  return volumes.some((volume) => path.startsWith(`${volume}/`))
}

function nodesIn(disk: Disk, places: readonly string[]): string[] {
  return [...new Set(places.flatMap((dir) => findNodes(disk, dir, DEPTH_MAX)))]
}

function namesLogDirs(sources: readonly PropertySource[]): boolean {
  return sources.some(
    ({ origin, properties }) =>
      origin !== 'image' && (properties.has('log.dirs') || properties.has('log.dir')),
  )
}

/** The container's mount points. The file has octal escapes for spaces: fstab(5). */
function readVolumes(disk: Disk): string[] {
  const paths = String(disk.readFile('/proc/self/mounts')).match(/(?<=^\S+ )\S+/gm) ?? []
  const unescape = (code: string): string => String.fromCharCode(Number.parseInt(code.slice(1), 8))
  return paths.filter((it) => !NO_VOLUME.test(it)).map((it) => it.replaceAll(/\\\d{3}/g, unescape))
}

function findNodes(disk: Disk, dir: string, depth: number): string[] {
  if (isFormatted(disk, dir)) return [dir]
  if (depth === 0) return []
  return unlessUnreadable(() => disk.list(dir))
    .flat()
    .filter(({ kind }) => kind === 'directory')
    .slice(0, SUBFOLDERS_MAX)
    .flatMap(({ name }) => findNodes(disk, posix.join(dir, name), depth - 1))
}

function isFormatted(disk: Disk, dir: string): boolean {
  return disk.exists(`${dir}/meta.properties`)
}
