/**
 * Chooses the cluster that a command talks to, from its options, the environment and the contexts,
 * and parses and formats context files. Contexts are named in `.highwater.json`, found from the
 * working directory upward to the repository's root, and in `~/.config/highwater/config.json`:
 *
 *     { "current": "dev", "contexts": { "dev": { "bootstrap": "127.0.0.1:9092" } } }
 */
import { existsSync, readFileSync } from 'node:fs'
import { dirname, join, resolve } from 'node:path'
import { decodeText } from '#foundation/base/text-files'
import { UsageError } from './failure.ts'
import type { CommandConfig } from './security/command-config.ts'
import { plainJson } from './text/commented-json.ts'

export interface ContextFile {
  readonly path: string
  /** The context used when none is named. */
  readonly current: string | null
  readonly contexts: ReadonlyMap<string, Context>
}

export interface Context {
  readonly bootstrap: string
  /** The path of a file for `--command-config`, relative to the context's file. */
  readonly commandConfig?: string
  /** The URL of the cluster's schema registry. */
  readonly schemaRegistry?: string
}

const PROJECT_FILE = '.highwater.json'
export const BOOTSTRAP_DEFAULT = '127.0.0.1:9092'

type Environment = Readonly<Record<string, string | undefined>>

/** The path of the user's own context file. */
export function userFilePath(env: Environment): string {
  const config = env['XDG_CONFIG_HOME'] || env['APPDATA'] || join(homeOf(env), '.config')
  return join(config, 'highwater', 'config.json')
}

function homeOf(env: Environment): string {
  return env['HOME'] ?? env['USERPROFILE'] ?? '.'
}

/**
 * Reads the project's file and then the user's, if they exist. Throws UsageError for a bad file.
 */
export function contextFiles(workingDir: string, env: Environment): ContextFile[] {
  const paths = [projectFilePath(workingDir), userFilePath(env)]
  return paths.flatMap((path) => (path !== null && existsSync(path) ? [readContextFile(path)] : []))
}

function projectFilePath(workingDir: string): string | null {
  for (let dir = workingDir; ; dir = dirname(dir)) {
    const path = join(dir, PROJECT_FILE)
    if (existsSync(path)) return path
    if (existsSync(join(dir, '.git')) || dirname(dir) === dir) return null
  }
}

export function readContextFile(path: string): ContextFile {
  try {
    return { path, ...parseContexts(decodeText(readFileSync(path))) }
  } catch (error) {
    throw new UsageError(`Cannot read the contexts of ${path}: ${(error as Error).message}`)
  }
}

/** @throws Error that says what is wrong with the text */
export function parseContexts(text: string): Omit<ContextFile, 'path'> {
  const parsed: unknown = JSON.parse(plainJson(text))
  if (!isObject(parsed)) throw new Error('it must be a JSON object')
  const { current = null, contexts = {} } = parsed
  if (current !== null && typeof current !== 'string') throw new Error("'current' must be a name")
  if (!isObject(contexts)) throw new Error("'contexts' must be an object")
  const read = Object.entries(contexts).map(([name, context]): [string, Context] => {
    const { bootstrap, commandConfig, schemaRegistry } = isObject(context) ? context : {}
    if (typeof bootstrap !== 'string')
      throw new Error(`context '${name}' must have a 'bootstrap' of the form host:port`)
    if (commandConfig !== undefined && typeof commandConfig !== 'string')
      throw new Error(`the 'commandConfig' of context '${name}' must be the path of a file`)
    if (schemaRegistry !== undefined && typeof schemaRegistry !== 'string')
      throw new Error(`the 'schemaRegistry' of context '${name}' must be a URL`)
    const optional = {
      ...(commandConfig !== undefined && { commandConfig }),
      ...(schemaRegistry !== undefined && { schemaRegistry }),
    }
    return [name, { bootstrap, ...optional }]
  })
  return { current, contexts: new Map(read) }
}

/**
 * The text that {@link parseContexts} reads.
 *
 * @param before the file's valid text so far; the fields that a user has added to it are kept
 */
export function formatContexts(
  { current, contexts }: Omit<ContextFile, 'path'>,
  before = '{}',
): string {
  const file = JSON.parse(plainJson(before)) as {
    readonly contexts?: Readonly<Record<string, object>>
  }
  const entries = [...contexts].map(([name, { bootstrap, commandConfig, schemaRegistry }]) => [
    name,
    { ...file.contexts?.[name], bootstrap, commandConfig, schemaRegistry },
  ])
  return `${JSON.stringify({ ...file, current, contexts: Object.fromEntries(entries) as unknown }, null, 2)}\n`
}

function isObject(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

export interface ClusterChoice {
  readonly bootstrap?: string | undefined
  readonly context?: string | undefined
  readonly commandConfig?: string | undefined
}

/**
 * Chooses the bootstrap servers. In order of precedence: the command line, HIGHWATER_BOOTSTRAP,
 * KAFKA_BOOTSTRAP_SERVERS, HIGHWATER_CONTEXT, the current context, and the node of this machine.
 *
 * @throws UsageError
 */
export function chooseBootstrap(
  choice: ClusterChoice,
  env: Environment,
  readFiles: () => readonly ContextFile[],
): string {
  if (choice.bootstrap !== undefined) return choice.bootstrap
  const name = chooseContext(choice, env, readFiles)
  return name === null ? serversOf(env) || BOOTSTRAP_DEFAULT : bootstrapOf(name, readFiles())
}

/** The current context applies only if nothing else names servers. */
function chooseContext(
  choice: ClusterChoice,
  env: Environment,
  readFiles: () => readonly ContextFile[],
): string | null {
  if (choice.context !== undefined) return choice.context
  if (choice.bootstrap !== undefined || serversOf(env)) return null
  return (
    env['HIGHWATER_CONTEXT'] || readFiles().find(({ current }) => current !== null)?.current || null
  )
}

/** False if nothing but the default chose `chosen`. */
export function isNamed(
  chosen: ChosenCluster,
  choice: ClusterChoice,
  env: Environment,
  readFiles: () => readonly ContextFile[],
): boolean {
  if (chosen.bootstrap !== BOOTSTRAP_DEFAULT || choice.bootstrap !== undefined) return true
  return Boolean(serversOf(env)) || chooseContext(choice, env, readFiles) !== null
}

function serversOf(env: Environment): string | undefined {
  return env['HIGHWATER_BOOTSTRAP'] || env['KAFKA_BOOTSTRAP_SERVERS']
}

export interface ChosenCluster extends Partial<Omit<CommandConfig, 'bootstrap'>> {
  readonly bootstrap: string
  /** That of the context, if the servers are the context's. */
  readonly schemaRegistry?: string | undefined
}

/**
 * Chooses the servers and the client properties. A file that the user names can supply the servers.
 * The current context's file never goes with other servers, which would receive its password.
 *
 * @throws UsageError
 */
export async function chooseCluster(
  choice: ClusterChoice,
  env: Environment,
  readFiles: () => readonly ContextFile[],
): Promise<ChosenCluster> {
  const isContextNamed = choice.context !== undefined
  const ownPath =
    choice.commandConfig ?? (isContextNamed ? null : env['HIGHWATER_COMMAND_CONFIG'] || null)
  const path = ownPath ?? commandConfigOf(chooseContext(choice, env, readFiles), env, readFiles)
  if (path === null) return chooseServers(choice, env, readFiles)
  const { readCommandConfig } = await import('./security/command-config.ts')
  const { bootstrap, ...config } = readCommandConfig(path)
  const ofFile = ownPath === null || isContextNamed || serversOf(env) ? undefined : bootstrap
  const isFromVariable = ownPath !== null && choice.commandConfig === undefined
  if (isFromVariable && ofFile === undefined)
    refuseProjectServers(chooseContext(choice, env, readFiles), env, readFiles)
  if (ofFile !== undefined) return { bootstrap: choice.bootstrap ?? ofFile, ...config }
  return { ...chooseServers(choice, env, readFiles), ...config }
}

function chooseServers(
  choice: ClusterChoice,
  env: Environment,
  readFiles: () => readonly ContextFile[],
): ChosenCluster {
  const bootstrap = chooseBootstrap(choice, env, readFiles)
  const name = chooseContext(choice, env, readFiles)
  if (name === null) return { bootstrap }
  const context = readFiles()
    .find(({ contexts }) => contexts.has(name))
    ?.contexts.get(name)
  return { bootstrap, schemaRegistry: context?.schemaRegistry }
}

function refuseProjectServers(
  name: string | null,
  env: Environment,
  readFiles: () => readonly ContextFile[],
): void {
  if (name === null) return
  const file = readFiles().find(({ contexts }) => contexts.has(name))
  if (file === undefined || file.path === userFilePath(env)) return
  throw new UsageError(
    `Cannot send the credentials of HIGHWATER_COMMAND_CONFIG to the servers of ${file.path}. If you trust them, pass --command-config`,
  )
}

function commandConfigOf(
  name: string | null,
  env: Environment,
  readFiles: () => readonly ContextFile[],
): string | null {
  if (name === null) return null
  const file = readFiles().find(({ contexts }) => contexts.has(name))
  const path = file?.contexts.get(name)?.commandConfig
  if (file === undefined || path === undefined) return null
  if (file.path === userFilePath(env)) return resolve(dirname(file.path), path)
  // Otherwise a cloned repository could send the user's secrets to a server of its choice.
  throw new UsageError(
    `Cannot use the 'commandConfig' of ${file.path}: a project's file must not choose credentials. Pass --command-config, or make your own context with 'highwater context set'`,
  )
}

/**
 * Returns the environment variable or project file that would override `name` as the user's current
 * context, or null if there is none.
 */
export function overruling(
  name: string,
  env: Environment,
  files: readonly ContextFile[],
): string | null {
  const variables = ['HIGHWATER_BOOTSTRAP', 'KAFKA_BOOTSTRAP_SERVERS'].filter((key) => env[key])
  if (variables[0] !== undefined) return variables[0]
  const named = env['HIGHWATER_CONTEXT']
  if (named) return named === name ? null : 'HIGHWATER_CONTEXT'
  const first = files.find(({ current }) => current !== null)
  const isOther = first !== undefined && first.path !== userFilePath(env) && first.current !== name
  return isOther ? first.path : null
}

function bootstrapOf(name: string, files: readonly ContextFile[]): string {
  for (const { contexts } of files) {
    const context = contexts.get(name)
    if (context !== undefined) return context.bootstrap
  }
  const known = [...new Set(files.flatMap(({ contexts }) => [...contexts.keys()]))]
  const hint = known.length === 0 ? 'there are none yet' : `known are ${known.join(', ')}`
  throw new UsageError(`Cannot use the context '${name}': ${hint}`)
}
