/** Builds a node's directories from a point of an archive, in place of formatting them. */
import { inStoredOrder, isDamage, sizeOf } from '#storage/archive'
import type { ArchiveReader } from '#storage/archive'
import { finishLogDir, LogBuilder } from '#storage/log'
import { formatDirectories } from '#broker/quorum'
import { missingRanges } from '../damage.ts'
import {
  begin,
  finish,
  forgetDamage,
  inspect,
  keptPartitions,
  lockDirectory,
  notEmpty,
  reopen,
} from './directories.ts'
import type { RestoreOptions, RestoreReport, RestoreTarget } from './options.ts'
import { planRestore } from './plan.ts'
import type { Plan, RestoreDeps } from './plan.ts'

/** One replica while it is written. */
interface Copy {
  /** Of its log dir. */
  readonly path: string
  readonly log: string
  readonly builder: LogBuilder
}

/**
 * Give the other nodes the `point.id`, `clusterId`, `brokers` and `damagedPacks` of the first one's
 * report. After a failure or a crash, call it again, and it goes on from what it finds written. Until
 * it has finished, the directories do not start.
 *
 * Rejects with RestoreError, ArchiveError, ObjectStoreError, MetadataError, LogError or DiskError.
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
      if (JSON.stringify(inspect(deps.disk, path)) !== JSON.stringify(earlier)) {
        throw notEmpty(path, 'another restore has used it meanwhile')
      }
    }
    if (report.found !== 'finished') await write(deps, reader, plan, options)
    for (const { path } of plan.directories) await finish(deps.disk, path)
    return { ...report, missing: missingRanges(plan.damage) }
  } finally {
    for (const unlock of unlocks) unlock()
    await hold?.release()
  }
}

async function write(
  deps: RestoreDeps,
  reader: ArchiveReader,
  plan: Plan,
  { onProgress = () => {} }: RestoreOptions,
): Promise<void> {
  const { disk } = deps
  const { directories, formats } = plan
  for (const { path, earlier } of directories) if (earlier !== null) await reopen(disk, path)
  for (const { path, earlier, marker } of directories) await begin(disk, path, earlier, marker)
  const copies: Copy[] = []
  for (const { path, earlier, marker, replicas } of directories) {
    const kept = keptPartitions(earlier, marker)
    for (const replica of replicas) {
      const builder = new LogBuilder(disk, path, replica)
      if (kept.has(replica.name)) await builder.resume()
      copies.push({ path, log: replica.log, builder })
    }
  }
  try {
    await fill(reader, plan, copies, onProgress)
  } catch (error) {
    if (isDamage(error)) for (const it of directories) await forgetDamage(disk, it.path, it.marker)
    throw error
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

/** Reads each extent that a copy lacks, once for all copies. */
async function fill(
  reader: ArchiveReader,
  { report, point, damage }: Plan,
  copies: readonly Copy[],
  onProgress: (sizeBytes: number) => void,
): Promise<void> {
  const byLog = Map.groupBy(copies, ({ log }) => log)
  const lacking = inStoredOrder(point, byLog.keys()).filter(({ log, offsetEnd }) =>
    byLog.get(log)?.some(({ builder }) => builder.logEndAtResume < offsetEnd),
  )
  const keptBytes = report.sizeBytes - sizeOf(lacking)
  if (keptBytes > 0) onProgress(keptBytes)
  for await (const { block, bytes, offsetEnd } of damage.salvage.read(reader, lacking)) {
    for (const { builder } of byLog.get(block.log) ?? []) {
      builder.raiseTargetLogEnd(offsetEnd)
      builder.append(bytes)
    }
    onProgress(block.sizeBytes)
  }
}
