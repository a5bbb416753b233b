/**
 * Implements `--dry-run`, `--yes` and the confirmation prompt for all destructive commands. With
 * `--dry-run` a command says what would be lost, and changes nothing. On a terminal the command
 * says the same and asks for confirmation, unless `--yes` is given. Without a terminal, as in a
 * script, the command does not ask, and sends no extra request to find the loss.
 * `commands/destructive.test.ts` lists these commands.
 *
 * A command makes its plan and its checks before it asks, so that the dry run and the real run
 * share them. `findLoss` only describes that plan, or narrows the plan to what the user is shown.
 */
import type { Command } from 'commander'
import { note, printJson, printText } from './command-kit.ts'
import type { FormatOptions } from './command-kit.ts'
import { DeclinedError } from './failure.ts'
import { oneLine, printErr } from './output.ts'

export interface ConfirmOptions extends FormatOptions {
  readonly dryRun?: boolean
  readonly yes?: boolean
}

/** What a command is about to destroy. */
export interface Destruction {
  /** Such as "Delete 2 topics?" */
  readonly question: string
  /**
   * One sentence for each thing, such as "Would delete topic 'a' with 12 records". Without any, nothing
   * is lost and nobody is asked.
   */
  readonly lines: readonly string[]
  /** Further fields for `--dry-run --format json`, beside `executed` and `losses`. */
  readonly details?: Readonly<Record<string, unknown>>
}

type FindLoss = () => Destruction | Promise<Destruction>

/** Adds `--dry-run`, unless the command has it already, and `--yes`. */
export function withConfirmation(command: Command): Command {
  if (!command.options.some(({ long }) => long === '--dry-run'))
    command.option('--dry-run', 'say what would be lost, and change nothing')
  return command.option('-y, --yes', 'do not ask first on a terminal')
}

/**
 * Applies the whole rule: `if (!(await confirmed(options, findLoss))) return`. Returns false after it
 * has printed a dry run.
 *
 * @throws DeclinedError unless the user agrees
 */
export async function confirmed(options: ConfirmOptions, findLoss: FindLoss): Promise<boolean> {
  if (!options.dryRun) {
    await askFirst(options, findLoss)
    return true
  }
  const { lines, details } = await findLoss()
  if (options.format === 'json') printJson({ executed: false, losses: lines, ...details })
  else printText([...lines.map(oneLine), 'Nothing was changed (--dry-run)'].join('\n'))
  return false
}

/**
 * Only the question, for a command that prints its own dry run. Does nothing in a dry run.
 *
 * @throws DeclinedError unless the user agrees
 */
export async function askFirst(options: ConfirmOptions, findLoss: FindLoss): Promise<void> {
  if (!willAsk(options)) return
  const { question, lines } = await findLoss()
  if (lines.length === 0) return
  const answer = await readAnswer([...lines, `${question} [y/N] `].map(oneLine).join('\n'))
  if (!/^y(es)?$/i.test(answer.trim())) throw new DeclinedError('Nothing was changed')
}

/**
 * For a command whose dry run has the cluster check the request, and prints the answer. Asks, or in a
 * dry run notes the losses on stderr and returns them as a field for the command's JSON.
 *
 * @param check sends the request for validation only, so that nobody is asked about what would fail
 * @throws DeclinedError unless the user agrees
 */
export async function checkAndAsk(
  options: ConfirmOptions,
  check: () => Promise<unknown>,
  findLoss: FindLoss,
): Promise<{ readonly losses?: readonly string[] }> {
  if (!options.dryRun && !willAsk(options)) return {}
  await check()
  await askFirst(options, findLoss)
  if (!options.dryRun) return {}
  const { lines } = await findLoss()
  if (options.format !== 'json') for (const line of lines) note(oneLine(line))
  return { losses: lines }
}

export function willAsk({ dryRun, yes }: ConfirmOptions): boolean {
  return !dryRun && !yes && process.stdin.isTTY && process.stderr.isTTY
}

/** Returns the line that the user types; an empty one after Ctrl-C or the end of the input. */
async function readAnswer(prompt: string): Promise<string> {
  const { createInterface } = await import('node:readline')
  // The terminal itself echoes and edits the line, and turns Ctrl-C into SIGINT.
  const input = createInterface({ input: process.stdin, terminal: false })
  const close = (): void => input.close()
  process.once('SIGINT', close)
  try {
    printErr(prompt)
    const line = await input[Symbol.asyncIterator]().next()
    if (line.done) printErr('\n')
    return line.done ? '' : line.value
  } finally {
    process.off('SIGINT', close)
    close()
  }
}
