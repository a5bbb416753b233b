/**
 * Restores nodes that format their own directories at startup, as nodes in containers do. Their
 * directories are never empty, and all nodes get the same settings. So the new cluster's id is
 * generated first, and is given to the nodes as `CLUSTER_ID`. That id is valid for only one point
 * and replica layout, and keeps the nodes of the old cluster from joining.
 */
import { manualPage, someOf } from '#foundation/base'
import type { Disk } from '#foundation/io'
import type { ArchiveReader } from '#storage/archive'
import { RESTORED_MARKER_FILE, RESTORING_MARKER_FILE } from '#storage/log'
import {
  newRestoredClusterId,
  readIdentity,
  readStoredImage,
  inspectMetadataLog,
} from '#broker/quorum'
import { decodeMetadataFile } from '../metadata-file.ts'
import { METADATA_FILE } from '../names.ts'
import { RestoreError } from './error.ts'
import { OldData } from './old-data.ts'
import type { RestoreOptions, RestoreReport, RestoreTarget } from './options.ts'
import { pathsOf } from './plan.ts'
import type { RestoreDeps } from './plan.ts'
import { restoreNodes } from './restore-node.ts'

export interface PreparedOptions extends RestoreOptions {
  /** What {@link prepareRestore} has made. */
  readonly clusterId: string
  /** What becomes of the data that the directories hold. Default: such directories are refused. */
  readonly oldData?: 'keep' | 'delete' | undefined
  /** The nodes that are known to have run in the new cluster: see {@link nodesThatRan}. */
  readonly startedIds: readonly number[]
  /** Gets whole sentences. */
  readonly onNote: (message: string) => void
}

/** Plans a restore, and makes the new cluster's id. It leaves the directories alone. */
export function prepareRestore(
  deps: RestoreDeps,
  reader: ArchiveReader,
  nodes: readonly RestoreTarget[],
  options: RestoreOptions,
): Promise<RestoreReport> {
  const idBeginning = newRestoredClusterId(deps.entropy)
  return preview(deps, reader, nodes, { ...options, clusterId: undefined, idBeginning })
}

/**
 * {@link restoreNodes} in directories that may hold another cluster. It touches them only after all
 * checks, and can be run again after a failure or a crash.
 */
export async function restorePrepared(
  deps: RestoreDeps,
  reader: ArchiveReader,
  nodes: readonly RestoreTarget[],
  options: PreparedOptions,
): Promise<RestoreReport> {
  const { disk } = deps
  const { clusterId, oldData, onNote } = options
  for (const node of nodes) refuseSecondRestore(disk, node, options)
  const old = nodes.flatMap(pathsOf).map((path) => new OldData(deps, path, clusterId))
  const inTheWay = old.filter((it) => it.isInTheWay())
  if (inTheWay.length > 0 && oldData === undefined) {
    throw new RestoreError(
      'NOT_EMPTY',
      `Cannot restore into ${inTheWay.map(({ path }) => path).join(', ')}: there is data already. Add --old-data keep to move it aside, or --old-data delete`,
    )
  }
  if (options.isDryRun)
    return (inTheWay.length > 0 ? preview : restoreNodes)(deps, reader, nodes, options)

  const deletes = oldData === 'delete' && old.some((it) => it.isInTheWay() || it.isKept())
  if (inTheWay.length > 0 || deletes) {
    const { point } = await preview(deps, reader, nodes, { ...options, onPlan: () => {} })
    if (deletes) await refuseDamagedPoint(reader, point.id, onNote)
    for (const it of inTheWay) await it.moveAside(onNote)
    if (deletes) for (const it of old) await it.delete()
  }
  const report = await restoreNodes(deps, reader, nodes, options)
  for (const it of old) {
    if (it.isKept()) onNote(`The earlier data is kept in ${it.folder}`)
    else await it.removeFolder()
  }
  return report
}

/** The nodes that have registered in a cluster, as far as the newest point of its archive knows. */
export async function nodesThatRan(reader: ArchiveReader): Promise<number[]> {
  const { point } = await reader.choose({ mayBeInexact: true })
  const bytes = await reader.readFile(await reader.load(point.id), METADATA_FILE)
  if (bytes === null) return []
  const { brokers, controllers } = decodeMetadataFile(bytes).cluster
  return [...brokers.values(), ...controllers.values()].map(({ id }) => id)
}

function preview(
  deps: RestoreDeps,
  reader: ArchiveReader,
  nodes: readonly RestoreTarget[],
  options: RestoreOptions,
): Promise<RestoreReport> {
  return restoreNodes(deps, reader, nodes, { ...options, isDryRun: true, assumesEmpty: true })
}

/** It would take one node back while the others go on, and let a voter forget its votes. */
function refuseSecondRestore(
  disk: Disk,
  node: RestoreTarget,
  { clusterId, startedIds }: PreparedOptions,
): void {
  if (!startedIds.includes(node.nodeId) && !hasRunHere(disk, node, clusterId)) return
  throw new RestoreError(
    'INVALID',
    `Cannot restore node ${node.nodeId}: it has run in the restored cluster ${clusterId} already. If only other nodes are not restored yet, leave this one as it is. If it has lost its disk, replace it (${manualPage('docs/operations/cluster.md', 'Replace a node that is lost')}). To take the whole cluster back, make a new id with --prepare`,
  )
}

function hasRunHere(disk: Disk, node: RestoreTarget, clusterId: string): boolean {
  const { metadataLogDir: path, nodeId, isController } = node
  if (readIdentity(disk, path)?.clusterId !== clusterId) return false
  if (
    [RESTORING_MARKER_FILE, RESTORED_MARKER_FILE].some((marker) => disk.exists(`${path}/${marker}`))
  )
    return false
  // A broker that was left out has formatted itself and copied the metadata, but was refused.
  return (
    isController ||
    (inspectMetadataLog(disk, path).hasRecords &&
      readStoredImage(disk, path).cluster.broker(nodeId) !== undefined)
  )
}

/** The old data may be the last good copy. */
async function refuseDamagedPoint(
  reader: ArchiveReader,
  id: string,
  onNote: (message: string) => void,
): Promise<void> {
  onNote(`Reading all of the point ${id}, before the earlier data is deleted`)
  // The old data does not have the records of a gap either.
  const problems = (await reader.verify({ id })).problems.filter(({ code }) => code !== 'GAP')
  if (problems.length === 0) return
  const found = someOf(
    problems.map(({ message }) => message),
    '; ',
  )
  throw new RestoreError(
    'INVALID',
    `Cannot use --old-data delete, because the point ${id} is not whole: ${found}. 'highwater backup verify' names the newest point that is`,
  )
}
