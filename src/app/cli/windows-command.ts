/**
 * Runs batch files on Windows, where npm, npx and every tool in `node_modules/.bin` is one. `spawn`
 * neither finds nor runs them, and with `shell: true` it lets cmd.exe run parts of the arguments.
 */
import { statSync } from 'node:fs'
import { win32 } from 'node:path'
import { UsageError } from './failure.ts'

/** What to give `spawn`. */
export interface Invocation {
  readonly file: string
  readonly args: readonly string[]
  readonly env: NodeJS.ProcessEnv
  readonly windowsVerbatimArguments?: boolean
}

/**
 * Returns an invocation of cmd.exe if the program is a batch file, and otherwise `wanted`.
 *
 * @throws UsageError if cmd.exe would change the arguments in spite of their quotes
 */
export function onWindows(wanted: Invocation, isFile = isExistingFile): Invocation {
  const { file, args, env } = wanted
  const found = candidates(file, env).find((path) => isFile(path))
  if (found === undefined || !/\.(cmd|bat)$/i.test(found)) return wanted
  const line = [`"${found}"`, ...args.map(quoted)].join(' ')
  // cmd.exe ends the command at a line break, and replaces `%NAME%` by a variable's value.
  if (/[\r\n]|%.*%/s.test(line)) {
    throw new UsageError(
      `Cannot run ${found}: Windows would change arguments with a line break or with two percent signs. Put them in a script or an environment variable`,
    )
  }
  return {
    file: variable(env, 'COMSPEC') ?? 'cmd.exe',
    // No AutoRun commands, no expansion of `!NAME!`, and only the outer quotes are removed.
    args: ['/d', '/v:off', '/s', '/c', `"${line}"`],
    env,
    windowsVerbatimArguments: true,
  }
}

/** The files that a command can mean, in the order in which cmd.exe tries them. */
function candidates(command: string, env: NodeJS.ProcessEnv): string[] {
  const path = (variable(env, 'PATH') ?? '').replaceAll('"', '').split(';')
  const folders = win32.basename(command) === command ? ['.', ...path] : ['.']
  const endings = (variable(env, 'PATHEXT') ?? '.COM;.EXE;.BAT;.CMD').split(';').filter(Boolean)
  // Beside `npm.cmd` lies `npm`, a script for Unix shells.
  if (win32.extname(command) !== '') endings.unshift('')
  return folders.flatMap((folder) => endings.map((end) => win32.resolve(folder, command + end)))
}

/**
 * cmd.exe reads the argument, again wherever the batch file passes on `%*`, and then the C runtime
 * of the program. For all of them a doubled quote stays inside the quotes, where `&`, `|` and `>`
 * are text; `\"` would end the quotes for cmd.exe. The C runtime halves backslashes before a quote.
 */
function quoted(arg: string): string {
  if (/^[\w./:@+-]+$/.test(arg)) return arg
  return `"${arg.replaceAll(/\\+(?="|$)/g, '$&$&').replaceAll('"', '""')}"`
}

/** Windows ignores the case of names, but a copy of `process.env` does not. */
function variable(env: NodeJS.ProcessEnv, name: string): string | undefined {
  return Object.entries(env).find(([key]) => key.toUpperCase() === name)?.[1]
}

function isExistingFile(path: string): boolean {
  try {
    return statSync(path).isFile()
  } catch {
    return false // Such as a folder of PATH on a drive that is gone.
  }
}
