import { Option } from 'commander'
import type { Command } from 'commander'
import { healthOf, lookAtCluster, problemsOf } from '../../../client/admin/index.ts'
import type { Health } from '../../../client/admin/index.ts'
import { isRetriable, UnreachableError } from '../../../client/index.ts'
import type { ClusterClient } from '../../../client/index.ts'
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
import { missingLogin } from '../../security/advice.ts'

interface HealthOptions extends CommonOptions {
  /** Milliseconds to wait; true means no limit. */
  readonly wait: number | boolean
  readonly nodes: number
}

/** Pause between health checks. */
const POLL_MS = 250
/** How long after the end of `--wait` the last check may take. */
const LAST_CHECK_MS = 5_000

export function register(cluster: Command): void {
  withCommon(
    cluster
      .command('health')
      .description(
        'Exit with 0 when the cluster is healthy (a controller, every broker serving and answering, every voter fetching, every partition led and in sync), else 1',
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
      examples(
        'highwater cluster health',
        'highwater cluster health --wait 60s --nodes 3      after the first start of three nodes',
        'highwater cluster health --wait 60s && npm run integration-tests',
        'until highwater cluster health --format json; do sleep 1; done',
      ),
    )
    .action((options: HealthOptions) =>
      runCommand(options, (client) => healthInTime(client, options)),
    )
}

/** One check of silent nodes takes several request timeouts, which must not add to `--wait`. */
async function healthInTime(client: ClusterClient, options: HealthOptions): Promise<void> {
  if (typeof options.wait !== 'number') return health(client, options)
  const late = Promise.withResolvers<never>()
  const timer = client.io.clock.after(options.wait + LAST_CHECK_MS, () => {
    const message =
      'Not healthy: a node has not answered by the end of --wait. It may be cut off, suspended, overloaded or still starting.'
    late.reject(new UnreachableError(message))
    void client.end()
  })
  await Promise.race([late.promise, health(client, options)]).finally(() => timer.cancel())
}

async function health(
  client: ClusterClient,
  { wait, nodes, format }: HealthOptions,
): Promise<void> {
  const endMs = client.nowMs() + (wait === true ? Infinity : wait === false ? 0 : wait)
  let told = ''
  for (;;) {
    const isLast = client.nowMs() >= endMs
    const found = await look(client, nodes, isLast)
    if (client.isEnded) return
    if (found?.isHealthy === true || isLast) {
      if (found !== null) await report(found, format)
      return
    }
    const reason = found === null ? 'it does not answer' : problemsOf(found).join(' ')
    if (reason !== told) note(`waiting: ${reason}`)
    told = reason
    await client.sleep(Math.min(POLL_MS, Math.max(endMs - client.nowMs(), 0)))
  }
}

/** Checks health once. Returns null after a retriable error, unless this is the last try. */
async function look(client: ClusterClient, nodes: number, isLast: boolean): Promise<Health | null> {
  try {
    return healthOf(await lookAtCluster(client), nodes)
  } catch (error) {
    if (isLast || !isRetriable(error)) throw error
    // A missing login looks like a lost connection, but waiting does not help.
    const refusal = await missingLogin(error, client)
    if (refusal !== null) throw refusal
    return null
  }
}

async function report(health: Health, format: CommonOptions['format']): Promise<void> {
  if (!health.isHealthy) failPartly()
  if (format === 'json') return printJson(health)
  if (health.isHealthy) printText(`Healthy: ${health.nodes} nodes, ${health.partitions} partitions`)
  else printText(['Not healthy.', ...problemsOf(health)].join('\n'))
}
