/**
 * Handles an option that is given twice although it takes one value. Commander would silently keep
 * the last value. Here the command fails if the option selects what the command works on, and
 * otherwise prints a note. `--format` and `--timeout` may be overridden silently.
 */
import type { Command, Option } from 'commander'
import { printErr } from './output.ts'

/** These choose what a command works on. To drop one would leave a part of the work undone. */
const SELECTORS = new Set(
  `archive brokers client-id directory file from group hosts id ip mechanism partition partitions
  point prefix principal remove start-offset state to topic user`.split(/\s+/),
)
/** An alias or a script commonly sets these, for its caller to override. */
const OVERRIDABLE = new Set(['format', 'timeout'])

/** Guards the options of `command` and of all its subcommands. */
export function guardRepeatedOptions(command: Command): void {
  for (const subcommand of command.commands) guardRepeatedOptions(subcommand)
  for (const option of command.options.filter(keepsLastValue)) {
    const name = option.name()
    if (OVERRIDABLE.has(name)) continue
    let earlier: unknown
    command.on(`option:${name}`, (value: unknown) => {
      const isDropped = earlier !== undefined && earlier !== value
      earlier = value
      if (!isDropped) return
      if (isSelector(option)) command.error(`error: option '${option.flags}' cannot be repeated`)
      printErr(`Option --${name} is repeated: only its last value counts\n`)
    })
  }
}

/** A parser that collects values takes the earlier ones as its second argument. */
function keepsLastValue(option: Option): boolean {
  if (option.variadic || !(option.required || option.optional)) return false
  return option.argChoices !== undefined || option.parseArg?.length !== 2
}

/** `--partitions <numbers>` selects, and `--partitions <count>` does not. */
function isSelector(option: Option): boolean {
  return SELECTORS.has(option.name()) && !option.flags.endsWith('<count>')
}
