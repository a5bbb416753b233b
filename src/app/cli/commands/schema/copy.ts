/** `schema copy`: copies subjects to another registry, with their ids, versions and GUIDs. */

import type { Command } from 'commander'
import { counted, someOf } from '#foundation/base'
import { copySubjects, planCopy, RegistryError } from '#client/registry'
import type { Copied, CopyPlan, SchemaRegistry } from '#client/registry'
import {
  examples,
  failPartly,
  note,
  noteMissing,
  printJson,
  printText,
  tellingFailure,
} from '../../command-kit.ts'
import { askFirst, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { Progress } from '../../progress.ts'
import { loginAdviceFor, namedRegistry } from '../../schemas/registry.ts'
import { readCommandConfig } from '../../security/command-config.ts'
import { stopSignal } from '../../stop-signal.ts'
import { withReasons } from './submission.ts'
import { chooseRegistry, withRegistry } from './use-registry.ts'
import type { SchemaOptions } from './use-registry.ts'

type Side = 'from' | 'to'
type CopyOptions = SchemaOptions &
  ConfirmOptions & { readonly [S in Side as S | `${S}Config`]?: string }

const CONFLICTS_SHOWN = 20

const HELP = `
The side that is not named is the registry of the other options. Soft-deleted versions, referenced subjects and levels come along.
Nothing is written if an id or a version means something else in the target. Run it again to catch up.
While it writes to a subject, that subject has the mode IMPORT. Its own mode is put back, also after an error or Ctrl-C.
`

export function register(schema: Command): void {
  const command = schema
    .command('copy')
    .description('Copy subjects to another registry, with their ids, versions and GUIDs')
    .argument('[subject...]', "default: all, and the registry's own level")
    .option('--from <url|context>', 'the source')
    .option('--from-config <file>', 'its login, as for --command-config')
    .option('--to <url|context>', 'the target')
    .option('--to-config <file>', 'its login')
    .option('--dry-run', 'look for conflicts, say what would be copied, and change nothing')
  withConfirmation(withRegistry(command))
    .addHelpText(
      'after',
      examples(
        'highwater schema copy --from https://old-registry:8081 --from-config old.properties --dry-run',
        'highwater schema copy orders-value --from prod --to staging',
      ) + HELP,
    )
    .action((subjects: string[], options: CopyOptions) =>
      tellingFailure(options, () => copy(subjects, options)),
    )
}

async function copy(subjects: readonly string[], options: CopyOptions): Promise<void> {
  const { from, fromConfig, to, toConfig } = options
  if ((from ?? fromConfig ?? to ?? toConfig) === undefined)
    throw new UsageError('Cannot copy with one registry: name the other with --from or --to')
  const [source, target] = [await open('from', options), await open('to', options)]
  const plan = await planCopy(source, target, subjects)
  if (plan.conflicts.length > 0) {
    const heading = `Cannot copy, and nothing was changed. There ${plan.conflicts.length === 1 ? 'is' : 'are'} ${counted(plan.conflicts.length, 'conflict')}:`
    throw new RegistryError(withReasons(heading, plan.conflicts.slice(0, CONFLICTS_SHOWN)))
  }
  if (plan.leftOut.length > 0)
    noteMissing(new Error(`Cannot copy subjects in contexts: ${someOf(plan.leftOut)}`))
  const { imports, deletions, configs, presentCount, losses } = plan
  if (options.dryRun) {
    const counts = {
      imported: imports.length,
      deleted: deletions.length,
      configured: configs.length,
    }
    if (options.format === 'json')
      return printJson({ executed: false, ...counts, present: presentCount, losses })
    return printText(
      [`Would copy ${summaryOf(counts, plan)}`, ...losses, 'Nothing was changed (--dry-run)']
        .map(oneLine)
        .join('\n'),
    )
  }
  await askFirst(options, () => ({ question: 'Copy?', lines: losses }))
  await carryOut(target, plan, options)
}

/** A side that is named gets only its own login: none of the other options, and none of the environment. */
async function open(side: Side, options: CopyOptions): Promise<SchemaRegistry> {
  const { timeout, [side]: name, [`${side}Config` as const]: path } = options
  if (name === undefined && path === undefined) return chooseRegistry(options)
  if (name !== undefined && !/[:/]/.test(name))
    return chooseRegistry({
      timeout,
      context: name,
      ...(path !== undefined && { commandConfig: path }),
    })
  const config = path === undefined ? {} : readCommandConfig(path)
  const found = await namedRegistry(
    { timeout, schemaRegistry: name },
    config,
    {},
    loginAdviceFor(`--${side}-config`),
  )
  if (found !== null) return found
  throw new UsageError(
    `Cannot use --${side}-config: it has no schema.registry.url, so add --${side}`,
  )
}

async function carryOut(
  target: SchemaRegistry,
  plan: CopyPlan,
  { format }: CopyOptions,
): Promise<void> {
  const signal = stopSignal()
  const stepCount = plan.imports.length + plan.deletions.length + plan.configs.length
  const progress = await Progress.start('changes', stepCount, stepCount > 0)
  const counts = await copySubjects(target, plan, {
    signal,
    onStep: () => progress.add(1),
    onProblem: (message) => noteMissing(new Error(message)),
    warn: (message) => note(oneLine(message)),
  }).finally(() => progress.stop())
  const isComplete = counts.imported + counts.deleted + counts.configured === stepCount
  if (format === 'json')
    printJson({ executed: true, ...counts, present: plan.presentCount, isComplete })
  else printText(`Copied ${summaryOf(counts, plan)}`)
  if (isComplete) return
  note('The copy is not complete. The next run goes on from here')
  failPartly()
}

function summaryOf({ imported, deleted, configured }: Copied, { presentCount }: CopyPlan): string {
  const changes = `${counted(imported, 'version')}, ${counted(deleted, 'deletion')} and ${counted(configured, 'level')}`
  return presentCount === 0
    ? changes
    : `${changes}; the target had ${counted(presentCount, 'version')} already`
}
