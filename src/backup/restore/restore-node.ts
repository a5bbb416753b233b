/** Builds a node's directories from a point of an archive, in place of formatting them. */
import { inStoredOrder } from '../../archive/index.ts'
import type { ArchiveReader } from '../../archive/index.ts'
import { finishLogDir, LogBuilder } from '../../log/index.ts'
import { formatDirectories } from '../../quorum/index.ts'
import { begin, finish, inspect, lockDirectory, notEmpty } from './directories.ts'
import type { RestoreOptions, RestoreReport, RestoreTarget } from './options.ts'
import { planRestore } from './plan.ts'
import type { Plan, RestoreDeps } from './plan.ts'

/**
 * Give the other nodes the `point.id`, `clusterId` and `brokers` of the first one's report. After a
 * failure or a crash, call it again: until it has finished, the directories do not start.
 *
 * Rejects with RestoreError, ArchiveError, StoreError, MetadataError, LogError or DiskError.
 */
export function restoreNode(
  deps: RestoreDeps,
  reader: ArchiveReader,
  options: RestoreOptions & { readonly node: RestoreTarget },
): Promise<RestoreReport> {
  return restoreNodes(deps, reader, [options.node], options)
}

/** {@link restoreNode} for several nodes on one machine. It reads the archive once. */
export async function restoreNodes(
  deps: RestoreDeps,
  reader: ArchiveReader,
  nodes: readonly RestoreTarget[],
  options: RestoreOptions,
): Promise<RestoreReport> {
  const warnings: string[] = []
  const hold = options.isDryRun ? null : await reader.hold((message) => warnings.push(message))
  const unlocks: Array<() => void> = []
  try {
    const plan = await planRestore(deps, reader, nodes, options)
    const report = { ...plan.report, warnings: [...plan.report.warnings, ...warnings] }
    await options.onPlan?.(report)
    if (options.isDryRun) return report
    for (const { path, earlier } of plan.directories) {
      unlocks.push(await lockDirectory(deps.disk, path))
      const now = inspect(deps.disk, path)
      if (now?.clusterId !== earlier?.clusterId || now?.isFinished !== earlier?.isFinished) {
        throw notEmpty(path, 'another restore has used it meanwhile')
      }
    }
    if (report.found !== 'finished') await write(deps, reader, plan, options)
    for (const { path } of plan.directories) await finish(deps.disk, path)
    return report
  } finally {
    for (const unlock of unlocks) unlock()
    await hold?.release()
  }
}

async function write(
  deps: RestoreDeps,
  reader: ArchiveReader,
  { report, point, directories, formats }: Plan,
  { onProgress }: RestoreOptions,
): Promise<void> {
  const { disk } = deps
  const { archiveId, clusterId } = report
  for (const { path, nodeId, earlier, replicas } of directories) {
    const partitions = replicas.map(({ name }) => name)
    await begin(disk, path, earlier, {
      archiveId,
      pointId: point.id,
      clusterId,
      nodeId,
      directoryCount: directories.filter((other) => other.nodeId === nodeId).length,
      partitions,
    })
  }
  const copies = directories.flatMap(({ path, replicas }) =>
    replicas.map((replica) => ({
      path,
      log: replica.log,
      builder: new LogBuilder(disk, path, replica),
    })),
  )
  const byLog = Map.groupBy(copies, ({ log }) => log)
  for await (const { block, bytes } of reader.read(inStoredOrder(point, byLog.keys()))) {
    for (const { builder } of byLog.get(block.log) ?? []) builder.append(bytes)
    onProgress?.(block.sizeBytes)
  }
  for (const [path, here] of Map.groupBy(copies, (copy) => copy.path)) {
    await finishLogDir(
      disk,
      path,
      here.map(({ builder }) => builder),
    )
  }
  // Last, because Apache Kafka knows no marker, but starts only on formatted directories.
  for (const format of formats) await formatDirectories(deps, format)
}
