/** `broker decommission`: cordons a broker, moves its replicas away, and unregisters it. */

import { Option } from 'commander'
import type { Command } from 'commander'
import { formatSize, partitionName } from '#foundation/base'
import type { ClusterClient } from '#client'
import { heldRate } from '#client/admin'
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
import { askFirst, confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { adviceOn } from '../../decommission/advice.ts'
import type { Advice } from '../../decommission/advice.ts'
import {
  cancelDecommission,
  Decommission,
  movesToCancel,
} from '../../decommission/decommission-driver.ts'
import type { Ending } from '../../decommission/decommission-driver.ts'
import { isRunning, nextSteps, describeLeavingBroker } from '../../decommission/leaving-broker.ts'
import type { Steps, LeavingBroker } from '../../decommission/leaving-broker.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { previewPermissions } from '../../preview.ts'
import { planAsJson } from '../../reassign/plan-file.ts'
import { copyBytesOf } from '../../reassign/planner.ts'
import { cancellationLosses } from '../../reassign/sizes.ts'
import { stopSignal } from '../../stop-signal.ts'
import { balanceOption } from '../reassign/balance-option.ts'
import type { Balance } from '../reassign/balance-option.ts'
import { printMoves } from '../reassign/plan.ts'
import { rateArgument } from '../reassign/rate-argument.ts'

interface DecommissionOptions extends CommonOptions, ConfirmOptions {
  readonly throttle?: number
  readonly balance: Balance
  /** Milliseconds to wait; true means no limit. */
  readonly waitForStop: number | boolean
  readonly cancel?: true
}

const HELP = `
Exit code 0 means that the broker holds nothing and may be stopped. A running broker would register again, so it is
unregistered only when it is down: stop it and run the command again, or use --wait-for-stop.
The command may be interrupted or killed at any point. The moves go on, and the next run takes them over.
`

export function register(broker: Command): void {
  const command = withCommon(
    broker
      .command('decommission')
      .description('Take a broker away: cordon it, move its replicas, and unregister it')
      .argument('<broker>', 'its id', countArgument(0)),
  )
    .option(
      '--throttle <rate>',
      'bytes per second that each broker may copy; default: that of an interrupted run, else no limit',
      rateArgument,
    )
    .addOption(balanceOption())
    .addOption(
      new Option(
        '--wait-for-stop [duration]',
        'when it is empty, wait until it is stopped; give up after the duration',
      )
        .argParser(durationArgument)
        .default(false),
    )
    .option('--dry-run', 'show the moves, or why it cannot be done; change nothing')
    .addOption(
      new Option(
        '--cancel',
        'after an interrupted run: cancel all moves away from the broker, and end its throttle',
      ).conflicts(['throttle', 'balance', 'waitForStop']),
    )
  withConfirmation(command)
    .addHelpText('after', HELP)
    .addHelpText(
      'after',
      examples(
        'highwater broker decommission 4 --dry-run',
        'highwater broker decommission 4 --throttle 50MB',
        'highwater broker decommission 4                      again, after it was stopped',
      ),
    )
    .action((id: number, options: DecommissionOptions) =>
      runCommand(options, (client) =>
        (options.cancel ? cancel : decommission)(client, id, options),
      ),
    )
}

async function decommission(
  client: ClusterClient,
  id: number,
  options: DecommissionOptions,
): Promise<void> {
  const balancesBytes = options.balance === 'bytes'
  const found = await describeLeavingBroker(client, id, balancesBytes)
  if (found.broker === undefined && found.held.length === 0) await checkUnfinished(client, found)
  const steps = nextSteps(found)
  const advice = await adviceOn(client, found)
  for (const warning of advice.warnings) note(warning)
  if (options.dryRun) {
    // A broker that runs is cordoned, which is a setting.
    const cluster = isRunning(found) ? (['ALTER', 'ALTER_CONFIGS'] as const) : (['ALTER'] as const)
    await previewPermissions(client, `decommission broker ${id}`, { cluster })
  }
  if (options.dryRun) return printDryRun(found, steps, advice, options)
  await askFirst(options, () => ({
    question: `Decommission broker ${id}?`,
    lines: [workText(found, steps, options)],
  }))

  const { waitForStop, throttle = null } = options
  const job = new Decommission(client, id, {
    throttle,
    balancesBytes,
    stopWaitMs: waitForStop === true ? Infinity : waitForStop || 0,
    say: (line) => note(oneLine(line)),
    signal: stopSignal(),
  })
  const state = await job.run()
  if (state === 'interrupted' || (state === 'empty' && waitForStop !== false)) failPartly()
  const warnings = [...advice.warnings, ...job.warnings]
  if (options.format === 'json')
    return printJson({ id, state, moved: job.moved, ...advice, warnings })
  printText(endingText(id, state))
  if (advice.isVoter && state !== 'interrupted') printText(`Node ${id} is still a voter: see above`)
}

/**
 * Refuses an id of which the cluster knows nothing. All that a finished run can leave is the rate
 * of a broker that was down at its end, or busy with other moves.
 */
async function checkUnfinished(
  client: ClusterClient,
  { id, others }: LeavingBroker,
): Promise<void> {
  if ((await heldRate(client, id)) !== null) return
  const registered = others.map((other) => other.id).join(', ')
  throw new UsageError(
    `Cannot find broker ${id}: registered are ${registered}, and no partition names it. If it was being decommissioned, that is done`,
  )
}

function endingText(id: number, ending: Ending): string {
  const again = `highwater broker decommission ${id}`
  return {
    unregistered: `Broker ${id} is decommissioned: it has no replicas, and is not registered any more`,
    empty: `Broker ${id} is empty, but still runs and would register again. Stop it, and unregister it with: ${again}`,
    interrupted: `Interrupted; moves that have begun go on, with their throttle. Continue with: ${again}\nOr give up with: ${again} --cancel`,
  }[ending]
}

async function printDryRun(
  found: LeavingBroker,
  steps: Steps,
  advice: Advice,
  options: DecommissionOptions,
): Promise<void> {
  const { moves, underway } = steps
  const { id, sizes } = found
  if (options.format === 'json') {
    const state = { id, dryRun: true, isRunning: isRunning(found), ...advice }
    return printJson({
      ...state,
      ...planAsJson(moves),
      copyBytes: copyBytesOf(moves, sizes),
      moving: underway.map(partitionName),
    })
  }
  if (moves.length > 0) {
    await printMoves(moves, sizes)
    printText('')
  }
  printText(workText(found, steps, options))
}

function workText(
  found: LeavingBroker,
  { moves, underway }: Steps,
  { throttle }: DecommissionOptions,
): string {
  const { id, sizes } = found
  const copyBytes = copyBytesOf(moves, sizes)
  const pace =
    throttle === undefined ? '' : ` with at most ${formatSize(throttle)}/s for each broker`
  const work = [
    isRunning(found) ? `cordon broker ${id}` : `unregister broker ${id}, which is down`,
    `move ${moves.length} replicas (${formatSize(copyBytes)})${pace}`,
    ...(underway.length > 0 ? [`wait for ${underway.length} that are moving already`] : []),
    ...(isRunning(found) ? ['unregister it once it is stopped'] : []),
  ]
  return `Would ${work.join(', ')}`
}

async function cancel(
  client: ClusterClient,
  id: number,
  options: DecommissionOptions,
): Promise<void> {
  const findLoss = async () => ({
    question: `Cancel the decommission of broker ${id}?`,
    lines: await cancellationLosses(client, await movesToCancel(client, id)),
  })
  if (options.dryRun)
    await previewPermissions(client, 'cancel the decommission', { cluster: ['ALTER'] })
  if (!(await confirmed(options, findLoss))) return
  const cancelled = await cancelDecommission(client, id, note)
  if (options.format === 'json') return printJson({ id, cancelled })
  printText(
    `Cancelled ${cancelled} moves away from broker ${id}. To let it take replicas again: highwater broker uncordon ${id}`,
  )
}
