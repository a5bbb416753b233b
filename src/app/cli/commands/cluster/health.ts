/** `cluster health`: checks the cluster's health, and reports it in the exit code. */

import { Option } from 'commander'
import type { Command } from 'commander'
import { someOf, stalledCommitsText } from '#foundation/base'
import { within } from '#foundation/io'
import { isRetriable, UnreachableError } from '#client'
import type { ClusterClient } from '#client'
import {
  findStalls,
  healthOf,
  lookAtCluster,
  problemsOf,
  degradedDiskText,
  handedOverText,
} from '#client/admin'
import type { Health as ClusterHealth, Stalls } from '#client/admin'
import {
  countArgument,
  durationArgument,
  examples,
  failPartly,
  note,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { oneLine } from '../../output.ts'
import { missingLogin } from '../../security/advice.ts'
import { findFullDisks, fullDiskText } from './full-disks.ts'
import type { FullDisk } from './full-disks.ts'

type Health = ClusterHealth & Stalls & { readonly fullDisks: readonly FullDisk[] }

interface HealthOptions extends CommonOptions {
  /** Milliseconds to wait; true means no limit. */
  readonly wait: number | boolean
  readonly nodes: number
}

/** Pause between health checks. */
const POLL_MS = 250
/** How long after the end of `--wait` the last check may take. */
const LAST_CHECK_MS = 5_000
/** How long the look at the state machines may delay the report of an unhealthy cluster. */
const MACHINES_MS = 3_000
/** The same for the look at the disks. */
const DISKS_MS = 1_000

export function register(cluster: Command): void {
  withCommon(
    cluster
      .command('health')
      .description(
        'Exit with 0 when the cluster is healthy (a controller, every broker serving and answering, every voter fetching, every partition led and in sync, no disk full or hanging), else 1',
      ),
  )
    .addOption(
      new Option('-w, --wait [duration]', 'block until it is; give up after the duration')
        .argParser(durationArgument)
        .default(false),
    )
    .option('--nodes <count>', 'with fewer brokers it is not healthy', countArgument(1), 1)
    .addHelpText(
      'after',
      '\nIt also names slow disks, commits that stand still, and state machines that have stopped. They do not change the exit code.',
    )
    .addHelpText(
      'after',
      examples(
        'highwater cluster health',
        'highwater cluster health --wait 60s --nodes 3      after the first start of three nodes',
        'highwater cluster health --wait 60s && npm run integration-tests',
        'until highwater cluster health --format json; do sleep 1; done',
      ),
    )
    .action((options: HealthOptions) =>
      runCommand(options, async (client) => {
        const found = await healthInTime(client, options)
        if (found !== null) await report(client, found, options.format)
      }),
    )
}

/** One check of silent nodes takes several request timeouts, which must not add to `--wait`. */
async function healthInTime(client: ClusterClient, options: HealthOptions): Promise<Health | null> {
  if (typeof options.wait !== 'number') return health(client, options)
  const late = Promise.withResolvers<never>()
  const timer = client.io.clock.after(options.wait + LAST_CHECK_MS, () => {
    const message =
      'Not healthy: a node has not answered by the end of --wait. It may be cut off, suspended, overloaded or still starting.'
    late.reject(new UnreachableError(message))
    void client.end()
  })
  return Promise.race([late.promise, health(client, options)]).finally(() => timer.cancel())
}

async function health(
  client: ClusterClient,
  { wait, nodes }: HealthOptions,
): Promise<Health | null> {
  const endMs = client.nowMs() + (wait === true ? Infinity : wait === false ? 0 : wait)
  let told = ''
  for (;;) {
    const isLast = client.nowMs() >= endMs
    const found = await look(client, nodes, isLast)
    if (client.isEnded) return null
    if (found?.isHealthy === true || isLast) return found
    const reason = found === null ? 'it does not answer' : reasonToWait(found)
    if (reason !== told) note(`waiting: ${reason}`)
    told = reason
    await client.sleep(Math.min(POLL_MS, Math.max(endMs - client.nowMs(), 0)))
  }
}

/** Checks health once. Returns null after a retriable error, unless this is the last try. */
async function look(client: ClusterClient, nodes: number, isLast: boolean): Promise<Health | null> {
  try {
    const view = await lookAtCluster(client)
    const found = healthOf(view, nodes)
    const ids = view.metadata.brokers.map(({ nodeId }) => nodeId)
    const answering = ids.filter((id) => !found.unreachable.includes(id))
    const waitMs = found.isHealthy ? client.timeoutMs : DISKS_MS
    const stalls = await findStalls(client, view, waitMs)
    const fullDisks = await findFullDisks(client, answering, waitMs)
    const faults = [...fullDisks, ...stalls.hangingDisks, ...stalls.steppedAside]
    return { ...found, isHealthy: found.isHealthy && faults.length === 0, fullDisks, ...stalls }
  } catch (error) {
    if (isLast || !isRetriable(error)) throw error
    // A missing login looks like a lost connection, but waiting does not help.
    const refusal = await missingLogin(error, client)
    if (refusal !== null) throw refusal
    return null
  }
}

function allProblemsOf(found: Health): string[] {
  const aside = found.steppedAside.map((it) => `Stepped aside: ${oneLine(handedOverText(it))}.`)
  return [...found.fullDisks.map(fullDiskText), ...aside, ...problemsOf(found)]
}

/** These have times, which differ at each look. */
function waitsOf({ hangingDisks, slowDisks, stalledPartitions }: Health): string[] {
  const stalled = someOf(stalledPartitions.map(stalledCommitsText))
  return [
    ...[...hangingDisks, ...slowDisks].map((it) => `The disk ${degradedDiskText(it)}.`),
    ...(stalled === '' ? [] : [`Commits stand still: ${stalled}.`]),
  ].map((line) => oneLine(line))
}

function reasonToWait(found: Health): string {
  const hanging = found.hangingDisks.map(({ broker }) => `A disk of broker ${broker} hangs.`)
  return [...hanging, ...allProblemsOf(found)].join(' ')
}

async function readLogs(client: ClusterClient) {
  const { listLogs, statusesOf } = await import('#libraries/replicated-log/inspect')
  return statusesOf(client, await listLogs(client))
}

/** A stopped machine is a fault of its program. It must not halt a rolling restart, which waits for exit code 0. */
async function report(
  client: ClusterClient,
  health: Health,
  format: CommonOptions['format'],
): Promise<void> {
  if (!health.isHealthy) failPartly()
  const fork = client.fork()
  const waitMs = health.isHealthy ? client.timeoutMs : MACHINES_MS
  const logs = await within(client.io.clock, waitMs, readLogs(fork))
  void fork.end()
  const stoppedMachines = (logs ?? []).flatMap(({ log, state, stop }) =>
    state === 'stopped' && stop !== null ? [{ log, ...stop }] : [],
  )
  const areMachinesChecked = logs?.every(({ state }) => state !== 'unknown') ?? false
  if (format === 'json') return printJson({ ...health, stoppedMachines, areMachinesChecked })
  const verdict = health.isHealthy
    ? `Healthy: ${health.nodes} nodes, ${health.partitions} partitions`
    : 'Not healthy.'
  printText([verdict, ...waitsOf(health), ...allProblemsOf(health)].join('\n'))
  for (const { log, offset, code, message } of stoppedMachines) {
    const what = `the state machine of log '${log}' has stopped at offset ${offset} with ${code}`
    printText(`${health.isHealthy ? 'But' : 'Also,'} ${what}: ${oneLine(message)}`)
  }
  if (health.isHealthy && !areMachinesChecked)
    note("not all state machines could be checked: see 'highwater log list'")
}
