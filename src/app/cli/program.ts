/**
 * Runs the command line: parses the arguments, runs the command, and returns the exit code. Only
 * the command that runs is loaded, so that the program starts quickly.
 */
import { Command, CommanderError } from 'commander'
import { commands } from './commands/index.ts'
import { exitCodes, reportFailure } from './failure.ts'
import { printErr, printOut } from './output.ts'
import { guardRepeatedOptions } from './repeated-options.ts'
import { version } from './version.ts'

/**
 * The shell calls `complete` to complete a line. `completion` prints the script that sets this up.
 */
const COMPLETION_NAMES = ['complete', 'completion']

function makeProgram(): Command {
  return new Command('highwater')
    .description("A distributed write-ahead log that speaks Apache Kafka's protocol")
    .version(version, '-v, --version')
    // Makes `-v` after a command name an option of that command.
    .enablePositionalOptions()
    .showHelpAfterError('(add --help for the options and examples)')
    .showSuggestionAfterError()
    .configureOutput({ writeOut: printOut, writeErr: printErr })
    .exitOverride()
}

/** Runs the command that `argv` names, and returns its exit code. */
export async function runProgram(argv: readonly string[]): Promise<number> {
  const program = makeProgram()
  const name = (argv[0] === 'help' ? argv[1] : argv[0]) ?? ''
  const asked = commands.find((command) => command.name === name)
  try {
    if (COMPLETION_NAMES.includes(name)) {
      await import('./completion.ts').then((module) => module.register(program, argv))
    } else if (asked !== undefined) {
      await asked.load().then((module) => module.register(program))
      guardRepeatedOptions(program)
    } else {
      // Help or a mistyped name: the names and summaries are enough.
      for (const { name, summary } of commands) program.command(name).description(summary)
      program.command('completion').description('Print a script that completes commands in a shell')
    }
    await program.parseAsync(argv, { from: 'user' })
    return Number(process.exitCode ?? exitCodes.success)
  } catch (error) {
    // Commander has printed its own message; help and version are successes.
    if (error instanceof CommanderError)
      return error.exitCode === 0 ? exitCodes.success : exitCodes.usage
    return reportFailure(error)
  }
}
