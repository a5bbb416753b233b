/** `cluster grow`: brings the quorum and all topics to three replicas. */

import type { Command } from 'commander'
import { formatSize, partitionName, someOf } from '#foundation/base'
import { formatAddress } from '#client'
import type { ClusterClient } from '#client'
import { checkClusterPermissions, checkTopicPermissions, targetText } from '#client/admin'
import {
  examples,
  failPartly,
  note,
  printJson,
  printText,
  runCommand,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { fetchClusterState } from '../../grow/cluster-state.ts'
import { Growth } from '../../grow/grow-driver.ts'
import { outlookOf, pauseWarning } from '../../grow/outlook.ts'
import type { Outlook } from '../../grow/outlook.ts'
import { planGrowth } from '../../grow/plan.ts'
import type { GrowthPlan, SettingChange } from '../../grow/plan.ts'
import { oneLine } from '../../output.ts'
import { previewCheck } from '../../preview.ts'
import { copyBytesOf } from '../../reassign/planner.ts'
import type { Sizes } from '../../reassign/planner.ts'
import { stopSignal } from '../../stop-signal.ts'
import { rateArgument } from '../reassign/rate-argument.ts'

interface Options extends CommonOptions {
  readonly throttle?: number
  readonly dryRun?: true
}

const HELP = `
First start all machines with --join. Exit code 0 means that the cluster survives the loss of any one node.
The command may be interrupted or killed at any point. The copies go on, and the next run takes them over.
`

export function register(cluster: Command): void {
  withCommon(
    cluster
      .command('grow')
      .description('Bring the quorum and all topics, also future ones, to three replicas'),
  )
    .option(
      '--throttle <rate>',
      'bytes per second that each broker may copy; default: that of an interrupted run, else no limit',
      rateArgument,
    )
    .option('--dry-run', 'show the plan, or why it cannot be done; change nothing')
    .addHelpText('after', HELP)
    .addHelpText(
      'after',
      examples(
        'highwater cluster grow -b host-1:9092 --dry-run',
        'highwater cluster grow -b host-1:9092 --throttle 50MB',
      ),
    )
    .action((options: Options) => runCommand(options, (client) => grow(client, options)))
}

async function grow(client: ClusterClient, options: Options): Promise<void> {
  const isJson = options.format === 'json'
  const found = await fetchClusterState(client)
  const plan = planGrowth(found)
  const permissions = checkPermissions(client, plan, options)
  await (options.dryRun ? previewCheck(permissions) : permissions)
  for (const warning of pauseWarning(found)) note(warning)
  if (!isJson) printText(planText(plan, found.sizes))
  const report = (state: string, outlook: Outlook): void =>
    isJson ? printJson({ state, plan, ...outlook }) : printText(outlookText(outlook))
  if (options.dryRun) return report('planned', outlookOf(found))

  const grown = await new Growth(client, {
    throttle: options.throttle ?? null,
    say: (line) => note(oneLine(line)),
    signal: stopSignal(),
  }).run()
  if (grown === null) {
    failPartly()
    if (isJson) return printJson({ state: 'interrupted', plan })
    return printText('Interrupted; copies that have begun go on. Run the command again to finish')
  }
  const outlook = outlookOf(grown)
  if (!outlook.survivesNodeLoss) failPartly()
  report('grown', outlook)
}

/** A run that stopped between its steps would leave a cluster that is neither single nor safe. */
async function checkPermissions(
  client: ClusterClient,
  plan: GrowthPlan,
  { throttle }: Options,
): Promise<void> {
  const { defaults, voters, moves, minimums } = plan
  const settings = [...defaults, ...minimums]
  const throttled = throttle === undefined ? [] : [...moves, ...plan.underway]
  const isOfBroker = ({ target }: SettingChange): boolean => target.kind === 'broker'
  await checkClusterPermissions(client, 'grow', [
    ...(voters.length + moves.length > 0 ? (['ALTER'] as const) : []),
    ...(throttled.length > 0 || settings.some(isOfBroker) ? (['ALTER_CONFIGS'] as const) : []),
  ])
  const topics = new Set([
    ...settings.filter((it) => !isOfBroker(it)).map(({ target }) => target.name),
    ...throttled.map(({ topic }) => topic),
  ])
  if (topics.size > 0) await checkTopicPermissions(client, 'grow', [...topics], ['ALTER_CONFIGS'])
}

function planText(plan: GrowthPlan, sizes: Sizes): string {
  const { defaults, voters, moves, underway, catchingUp, minimums } = plan
  const topics = [...new Set(moves.map(({ topic }) => topic))]
  const copy = `copy ${moves.length} partitions (${formatSize(copyBytesOf(moves, sizes))}) of ${someOf(topics)}`
  const waiting = [...underway.map((it) => partitionName(it)), ...catchingUp]
  const steps = [
    ...settingLines(defaults),
    ...voters.map(({ id, endpoints, replaces }) => {
      const place = replaces === null ? '' : ' in place of its lost disk'
      return `let node ${id} at ${endpoints.map(formatAddress).join(', ')} vote${place}`
    }),
    ...(moves.length === 0 ? [] : [copy]),
    ...(waiting.length === 0 ? [] : [`wait for the copies of ${someOf(waiting)}`]),
    ...settingLines(minimums),
  ]
  if (steps.length === 0) return 'The quorum and all topics have three replicas: nothing to do.'
  return ['Plan:', ...steps.map((step) => `  ${oneLine(step)}`)].join('\n')
}

function settingLines(changes: readonly SettingChange[]): string[] {
  return Array.from(
    Map.groupBy(changes, ({ name, value }) => `${name}=${value}`),
    ([pair, same]) => `set ${pair} for ${someOf(same.map(({ target }) => targetText(target)))}`,
  )
}

function outlookText(outlook: Outlook): string {
  const { survivesNodeLoss, survivesMachineLoss, missing, warnings, bootstrap } = outlook
  const verdict = survivesMachineLoss
    ? 'The cluster survives the loss of any one machine.'
    : survivesNodeLoss
      ? 'The cluster survives the loss of any one node, but not of its machine:'
      : 'The cluster does not survive the loss of a machine yet:'
  const clients = `Clients need acks=all, and every address, so that they can start while one is down: ${bootstrap}`
  const lines = [verdict, ...missing.map((it) => `  ${it}`), ...warnings, clients]
  return lines.map(oneLine).join('\n')
}
