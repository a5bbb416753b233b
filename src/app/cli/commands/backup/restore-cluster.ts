/**
 * Runs `backup restore` for the nodes of a new cluster: reads its options, restores the nodes'
 * directories, and prints the plan and the result.
 */
import { resolve } from 'node:path'
import { formatAgo, formatSize, isoTime } from '#foundation/base'
import type { Io } from '#foundation/io'
import { mayBeSecret } from '#kafka/metadata'
import { ArchiveError } from '#storage/archive'
import { readIdentity } from '#broker/quorum'
import type { NewBroker, RestoreReport, RestoreTarget } from '#operations/backup/restore'
import { checkFolderNames, fromCommandLine, readRestoreNode, withProvidedValues } from '#app/node'
import { note, parsePairs, printJson, printText } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { planLocalCluster } from '../../local-cluster/plan.ts'
import { nodeSources } from '../../node-sources.ts'
import { oneLine } from '../../output.ts'
import { Progress } from '../../progress.ts'
import { quoteForShell } from '../../secure/instructions.ts'
import type { OpenArchive } from './open-archive.ts'
import { OFFER_TO_SKIP, printMissing, showSearch, skipArguments } from './restore-damage.ts'
import type { SkipOptions } from './restore-damage.ts'
import { preparedIdOf, restorerFor } from './restore-prepared.ts'
import type { PreparedRestoreOptions } from './restore-prepared.ts'

export interface ClusterRestoreOptions extends PreparedRestoreOptions, SkipOptions {
  readonly time?: number
  readonly point?: string
  readonly allowInexact?: true
  readonly dryRun?: true
  readonly suspendRetention?: true
  readonly data?: string
  readonly nodes?: number
  readonly join?: string
  readonly nodeId?: string
  readonly brokers?: readonly NewBroker[]
  readonly standalone?: true
  /** Commander's name for `--no-initial-controllers` and `--initial-controllers` together. */
  readonly initialControllers?: string | boolean
}

const MIB = 1024 * 1024
const RESUME = 'highwater config delete broker default retention.suspended'
/** A restore stores no port. */
const ANY_PORTS = { kafkaPort: 9092, httpPort: 9644, controllerPort: 9192 }

export async function restoreCluster(
  { io, reader, url }: OpenArchive,
  options: ClusterRestoreOptions,
): Promise<void> {
  const { initialControllers } = options
  const nodes = nodesOf(io, options)
  for (const { dirs, metadataLogDir } of nodes)
    checkFolderNames(io.disk, [...new Set([...dirs, metadataLogDir])])
  const isText = options.format === 'text'
  const others = (report: RestoreReport) => commandForOthers(report, url, nodes, options)
  const startedMs = io.clock.monotonicMs()
  let progress = null as Progress | null
  let doneBytes = 0
  let totalBytes = 0
  const restore = await restorerFor(options)
  const report = await restore(io, reader, nodes, {
    pointId: options.point,
    timeMs: options.time,
    mayBeInexact: options.allowInexact,
    clusterId: options.clusterId,
    brokers: options.nodes === undefined ? options.brokers : nodes.map(brokerOf),
    suspendsRetention: options.suspendRetention,
    skipDamaged: options.skipDamaged,
    onSearch: showSearch(),
    isDryRun: options.dryRun,
    standalone: options.standalone === true,
    noInitialControllers: initialControllers === false,
    initialControllers: typeof initialControllers === 'string' ? initialControllers : null,
    async onPlan(plan) {
      totalBytes = plan.sizeBytes
      if (isText) printPlan(plan, options, others(plan))
      progress = await Progress.start('MiB', Math.floor(plan.sizeBytes / MIB), !options.dryRun)
    },
    onProgress(sizeBytes) {
      progress?.add(Math.floor((doneBytes + sizeBytes) / MIB) - Math.floor(doneBytes / MIB))
      doneBytes += sizeBytes
      if (doneBytes === totalBytes) progress?.detail('flushing')
    },
  })
    .catch((error: unknown) => withAdvice(error, progress === null ? '' : offerFor(nodes, options)))
    .finally(() => progress?.stop())

  const commands = {
    start: startCommand(options),
    otherNodes: others(report),
    resumeRetention: options.suspendRetention ? RESUME : null,
  }
  if (!isText) return printJson({ ...report, isDryRun: options.dryRun === true, commands })
  printMissing(report.missing)
  if (options.dryRun)
    return printText(`Nothing was written (${options.prepare ? '--prepare' : '--dry-run'})`)
  const where = report.directories.join(', ')
  const took = formatAgo(io.clock.monotonicMs() - startedMs)
  printText(
    report.found === 'finished'
      ? `The restore into ${where} is complete already`
      : `Restored ${formatSize(report.sizeBytes)} into ${where} in ${took}`,
  )
  if (options.suspendRetention)
    printText(`Retention is suspended. To resume it in the running cluster:\n  ${RESUME}`)
  if (preparedIdOf(options) === null) printText(`Start it with:\n  ${commands.start}`)
  else printText('Start the nodes when all of them are restored')
  if (nodes.some(({ members }) => members.length >= 3))
    printText("When all machines run, 'highwater cluster grow' adds any replicas that are missing")
  if (nodes.some(({ settings }) => settings.get('backup.url') === '')) {
    note('warning: The new cluster has no backup. Start it with the backup.* settings to get one')
  }
}

function nodesOf(io: Io, options: ClusterRestoreOptions): RestoreTarget[] {
  const { config, data, nodes, join, nodeId } = options
  const set = [
    ...(options.set ?? []),
    ...(join === undefined ? [] : [`cluster.join=${join}`]),
    ...(nodeId === undefined ? [] : [`node.id=${nodeId}`]),
  ]
  const read = (settings: readonly string[]): RestoreTarget =>
    readRestoreNode(
      withProvidedValues(nodeSources(config, fromCommandLine([...settings, ...set])), io),
    )
  if (nodes === undefined) return [read(data === undefined ? [] : [`log.dirs=${data}`])]
  if (config !== undefined || options.brokers !== undefined) {
    throw new UsageError(
      'Cannot use --config or --brokers with --nodes: such a cluster has its own',
    )
  }
  const dataDir = resolve(data ?? './data')
  if (readIdentity(io.disk, dataDir) !== null) {
    throw new UsageError(
      `Cannot restore into ${dataDir}: it holds the data of a single node. Choose an empty directory with --data`,
    )
  }
  return planLocalCluster({ nodes, dataDir, ...ANY_PORTS }).map(({ properties }) =>
    read(Array.from(properties, ([key, value]) => `${key}=${value}`)),
  )
}

function brokerOf({ nodeId, settings }: RestoreTarget): NewBroker {
  return { id: nodeId, rack: settings.get('broker.rack') }
}

function printPlan(
  plan: RestoreReport,
  { time, prepare, join }: ClusterRestoreOptions,
  forOthers: string | null,
): void {
  const { point, archiveId, clusterId, brokers, topicCount, partitionCount } = plan
  const age = formatAgo(Math.max(Date.now() - point.timeMs, 0))
  const asked = time === undefined ? '' : `, the newest up to ${isoTime(time)}`
  printText(`Point ${point.id} of ${isoTime(point.timeMs)} (${age} ago)${asked}`)
  if (point.completeUntilMs !== null)
    printText(`Records acknowledged from ${isoTime(point.completeUntilMs)} on may be missing`)
  printText(
    `Cluster ${archiveId} becomes ${clusterId}: ${topicCount} topic(s) with ${partitionCount} partition(s), on broker(s) ${brokers.map(({ id }) => id).join()}`,
  )
  if (plan.isResumed) printText('Going on with an interrupted restore')
  else if (plan.found === 'unfinished')
    printText('Replacing what another restore has left unfinished')
  for (const warning of plan.warnings) note(`warning: ${oneLine(warning)}`)
  if (forOthers === null) return
  const lines = forOthers.replaceAll('\n', '\n  ')
  const which = join === undefined ? 'this' : 'its line'
  printText(
    prepare
      ? `Stop all nodes, and give them this id from now on:\n  CLUSTER_ID=${clusterId}\nThen run ${which} on each of them, controllers too:\n  ${lines}`
      : `On each other node, controllers too, run ${which} with the node's own configuration:\n  ${lines}`,
  )
}

/**
 * Null if there is no other node, or this one is not the first. With `--prepare`, it is for all. With
 * `--join`, it has a line for each machine.
 */
function commandForOthers(
  { archiveId, point, clusterId, brokers, damagedPacks }: RestoreReport,
  url: string,
  nodes: readonly RestoreTarget[],
  options: ClusterRestoreOptions,
): string | null {
  const isFirst = options.clusterId === undefined && preparedIdOf(options) === null
  if (!options.prepare && (isWholeCluster(nodes, options) || !isFirst || options.dryRun))
    return null
  const { initialControllers: voters, join } = options
  const named = (options.brokers ?? brokers.map(({ id }): NewBroker => ({ id }))).map(
    ({ id, rack }) => (rack === undefined ? id : `${id}:${rack ?? ''}`),
  )
  const from = options.prepare && options.from === undefined ? [] : ['--from', url]
  const source = [...from, '--archive', archiveId, '--point', point.id]
  const cluster = options.prepare
    ? ['--brokers', named.join(), '--old-data', 'keep']
    : ['--cluster-id', clusterId, '--brokers', named.join()]
  const words = [
    'backup',
    'restore',
    ...source,
    ...cluster,
    ...(point.isExact ? [] : ['--allow-inexact']),
    ...(options.suspendRetention ? ['--suspend-retention'] : []),
    ...skipArguments(damagedPacks),
    ...(typeof voters === 'string' ? ['--initial-controllers', voters] : []),
    ...(options.standalone ? ['--no-initial-controllers'] : []),
    ...(options.config === undefined ? [] : ['--config', options.config]),
    ...((options.prepare || join) && options.data !== undefined ? ['--data', options.data] : []),
  ]
  if (join === undefined) return commandLine(words)
  const lines = nodes
    .flatMap(({ members, nodeId }) => members.filter(({ id }) => options.prepare || id !== nodeId))
    .map(({ id }) => commandLine([...words, '--join', join, '--node-id', String(id)]))
  return lines.join('\n') || null
}

function isWholeCluster([node]: readonly RestoreTarget[], options: ClusterRestoreOptions): boolean {
  return node === undefined || node.standsAlone || options.nodes !== undefined
}

function startCommand({
  config,
  data,
  nodes,
  join,
  nodeId,
  set = [],
}: ClusterRestoreOptions): string {
  return commandLine([
    'start',
    ...(config === undefined ? [] : ['--config', config]),
    ...(nodes === undefined ? [] : ['--nodes', String(nodes)]),
    ...(join === undefined ? [] : ['--join', join]),
    ...(nodeId === undefined ? [] : ['--node-id', nodeId]),
    ...(data === undefined ? [] : ['--data', data]),
    ...parsePairs(set).flatMap(([key, value]) => [
      '--set',
      `${key}=${mayBeSecret(key.trim()) ? '...' : value}`,
    ]),
  ])
}

function commandLine(words: readonly string[]): string {
  return ['highwater', ...words.map(quoteForShell)].join(' ')
}

function offerFor(nodes: readonly RestoreTarget[], options: ClusterRestoreOptions): string {
  if (preparedIdOf(options) !== null)
    return `${OFFER_TO_SKIP}: begin again with --prepare --skip-damaged. Or `
  if (isWholeCluster(nodes, options)) return `${OFFER_TO_SKIP}. Or `
  return `${OFFER_TO_SKIP}: add it on this node, without --cluster-id, and run the command that it prints on all others, also on those that are done. Or `
}

/** @param offer empty until records are read: no restore can do without the point and its metadata */
function withAdvice(error: unknown, offer: string): never {
  if (!(error instanceof ArchiveError) || error.code === 'INVALID') throw error
  const { code, message, object } = error
  const advice =
    object !== null
      ? `${offer}'highwater backup verify' names the newest point that is whole, for --point`
      : code === 'NO_POINT' && message.includes('inexact')
        ? '--allow-inexact takes such a point'
        : "'highwater backup list' shows the points, for --point or --time"
  throw new ArchiveError(code, `${message}. ${advice}`, object)
}
