/**
 * Helpers that most commands use: they add the common options, parse arguments, open and close the
 * cluster client, and print results and notes.
 */
import { InvalidArgumentError, Option } from 'commander'
import type { Command } from 'commander'
import { isoTime } from '#foundation/base'
import { parseDuration } from '#foundation/base'
import { nodeFetchJsonAs, nodeIo } from '#foundation/io'
import {
  ClusterClient,
  guardChanges,
  isTimeout,
  KafkaError,
  nullOnError,
  parseBootstrap,
  UnreachableError,
} from '#client'
import type { Address } from '#client'
import { parseHttpAddresses } from '#client/http'
import type { OffsetSpec } from '#client/offsets'
import { exitCodes, failureAsJson, UsageError } from './failure.ts'
import { oneLine, printErr, printOut } from './output.ts'
import { perRun } from './per-run.ts'
import { chooseCluster, contextFiles } from './profile.ts'
import type { ChosenCluster } from './profile.ts'
import type { FoundNode } from './running-node.ts'
import { withSecurityAdvice } from './security/advice.ts'
import type { Column } from './text/table.ts'

export interface ClusterOptions {
  readonly bootstrap?: string
  readonly context?: string
  readonly data?: string
  readonly commandConfig?: string
  readonly timeout: number
  /** Set by `kafka-script`, which prints no more than Kafka's scripts do. */
  readonly isKafkaScript?: boolean
}

export type Format = 'text' | 'json'

export interface FormatOptions {
  readonly format: Format
}

export interface HttpOptions {
  readonly http?: readonly Address[]
}

export type CommonOptions = ClusterOptions & FormatOptions

const TIMEOUT_DEFAULT_MS = 10_000
const HOUR_MS = 3_600_000

/** The `--data` option, which selects a cluster by the directory of one of its running nodes. */
export function dataOption(): Option {
  return new Option(
    '--data <directory>',
    'the node that runs on this directory, whatever its ports',
  ).conflicts(['bootstrap', 'context'])
}

/** Adds the options that select a cluster. A command may have declared `--data` in its own words. */
export function withCluster(command: Command): Command {
  if (!command.options.some(({ long }) => long === '--data')) command.addOption(dataOption())
  return command
    .option(
      '-b, --bootstrap <host:port,...>',
      'servers to ask first; else HIGHWATER_BOOTSTRAP, KAFKA_BOOTSTRAP_SERVERS, the current context, 127.0.0.1:9092',
    )
    .option('--context <name>', 'a context of .highwater.json or ~/.config/highwater/config.json')
    .option(
      '--command-config <file>',
      "Kafka client properties for TLS and SASL; else HIGHWATER_COMMAND_CONFIG, the context's file",
    )
    .addOption(
      new Option('--timeout <duration>', 'for connecting, and for each request')
        .argParser(durationArgument)
        .default(TIMEOUT_DEFAULT_MS, '10s'),
    )
}

/** Adds `--format text|json`. */
export function withFormat(command: Command): Command {
  return command.addOption(
    new Option('--format <format>', 'text for people, json for scripts')
      .choices(['text', 'json'])
      .default('text'),
  )
}

/** Adds the cluster options and `--format`. */
export function withCommon(command: Command): Command {
  return withCluster(withFormat(command))
}

/** The `--http` option, for commands that read the nodes' HTTP ports. */
export function httpOption(): Option {
  return new Option(
    '--http <host:port,...>',
    "where the nodes' http.listener is reached (default: as their configuration says)",
  ).argParser(addressesArgument)
}

function addressesArgument(text: string): readonly Address[] {
  try {
    return parseHttpAddresses(text)
  } catch {
    throw new InvalidArgumentError('It must be addresses such as host-1:9644,host-2:9644.')
  }
}

/** For `.addHelpText('after', ...)`: lines of `command  # what it does`. */
export function examples(...lines: readonly string[]): string {
  return `\nExamples:\n${lines.map((line) => `  $ ${line}\n`).join('')}`
}

function makeClient(
  options: ClusterOptions,
  { bootstrap, security }: ChosenCluster,
): ClusterClient {
  const io = { ...nodeIo(), fetchJson: nodeFetchJsonAs(security) }
  return new ClusterClient(io, addressesOf(bootstrap), options.timeout, 'highwater-cli', security)
}

function addressesOf(bootstrap: string): ReturnType<typeof parseBootstrap> {
  try {
    return parseBootstrap(bootstrap)
  } catch (error) {
    throw new UsageError((error as Error).message)
  }
}

/** The refusals that {@link noteMissing} has told, until {@link useClient} looks at them. */
const noted = perRun((): Array<Pick<KafkaError, 'code' | 'action'>> => [])

/** For a topic that was not found although the cluster refused nothing: it gets the nearest name too. */
export function mayBeMisspelt(topic: string): void {
  noted().push({ code: 'UNKNOWN_TOPIC_OR_PARTITION', action: `find topic '${topic}'` })
}

/**
 * Runs `body` with a client that is closed afterwards. If the cluster did not know a topic or a group,
 * it names the one that was probably meant.
 */
export async function useClient<T>(
  options: ClusterOptions,
  body: (client: ClusterClient, cluster: ChosenCluster) => Promise<T>,
): Promise<T> {
  const files = (): ReturnType<typeof contextFiles> => contextFiles(process.cwd(), process.env)
  const { data, timeout } = options
  const node =
    data === undefined
      ? null
      : await (await import('./running-node.ts')).findRunningNode(data, timeout)
  const choice = node === null ? options : { ...options, bootstrap: node.addresses.join() }
  const cluster = await chooseCluster(choice, process.env, files)
  const client = makeClient(options, cluster)
  client.onWarning = note
  client.interceptor = guardChanges
  // The client's timers do not keep the process alive, and between retries no socket may be open.
  const keepAlive = setInterval(() => {}, HOUR_MS)
  try {
    if (node !== null) await checkClusterId(client, node)
    const result = await body(client, cluster)
    for (const question of await suggestions(client, options)) note(question)
    return result
  } catch (error) {
    const told = await withSecurityAdvice(error, client)
    if (told instanceof KafkaError) noted().push(told)
    if (told instanceof KafkaError || told instanceof UsageError)
      told.message = [told.message, ...(await suggestions(client, options))].join('\n')
    if (node !== null && told instanceof Error && isSilence(told))
      told.message += `\n${node.whereabouts}`
    throw told
  } finally {
    await client.close()
    clearInterval(keepAlive)
  }
}

/** True if a request has timed out, also behind the error of a client that has tried each address. */
function isSilence(error: unknown): boolean {
  if (!(error instanceof Error)) return false
  const causes: unknown[] = error instanceof AggregateError ? error.errors : [error.cause]
  return isTimeout(error) || causes.some(isSilence)
}

/** The node may run in a container or on another machine, where its address means something else. */
async function checkClusterId(client: ClusterClient, node: FoundNode): Promise<void> {
  const { clusterId } = await client.metadata([])
  if (clusterId === node.clusterId) return
  throw new UnreachableError(
    `Cannot use --data: its node belongs to cluster ${node.clusterId}, but here ${node.addresses.join()} leads to cluster ${clusterId}. Use --bootstrap`,
  )
}

async function suggestions(
  client: ClusterClient,
  { isKafkaScript }: ClusterOptions,
): Promise<string[]> {
  const refusals = noted().splice(0)
  if (refusals.length === 0 || isKafkaScript) return []
  const { suggestNames } = await import('./nearest-names.ts')
  return suggestNames(client, refusals)
}

/** Like {@link useClient}. With `--format json` it also prints a failure on stdout. */
export async function runCommand(
  options: CommonOptions,
  body: (client: ClusterClient) => Promise<void>,
): Promise<void> {
  await tellingFailure(options, () => useClient(options, body))
}

/** Runs `body`. With `--format json` it prints a failure as JSON on stdout, then rethrows it. */
export async function tellingFailure(
  { format }: FormatOptions,
  body: () => Promise<void> | void,
): Promise<void> {
  try {
    await body()
  } catch (error) {
    if (format === 'json') printJson(failureAsJson(error))
    throw error
  }
}

/** Sets the failure exit code without stopping the command. */
export function failPartly(): void {
  process.exitCode = exitCodes.failure
}

/** Says why a part of a listing is missing, and makes the command fail after it has printed the rest. */
export function noteMissing(error: Error): void {
  note(oneLine(error.message))
  if (error instanceof KafkaError) noted().push(error)
  failPartly()
}

/**
 * Asks about each of the names that the user gave, and notes those that fail. Throws the first
 * error if all fail.
 */
export async function askAboutEach<T>(
  names: readonly string[],
  ask: (name: string) => Promise<T>,
): Promise<T[]> {
  const errors: Error[] = []
  const answers = await Promise.all(
    names.map((name) => nullOnError(ask(name), (error) => errors.push(error))),
  )
  const [first] = errors
  if (first !== undefined && errors.length === names.length) throw first
  for (const error of errors) noteMissing(error)
  return answers.filter((answer) => answer !== null)
}

export function printJson(value: unknown): void {
  printOut(`${JSON.stringify(value)}\n`)
}

/** Control characters are escaped, but not line feeds: put other people's names through `oneLine`. */
export function printText(text: string): void {
  printOut(text.endsWith('\n') ? text : `${text}\n`)
}

export async function printTable<Row>(
  columns: readonly Column<Row>[],
  rows: readonly Row[],
): Promise<void> {
  const { formatTable } = await import('./text/table.ts')
  const text = formatTable(columns, rows)
  const titleEnd = text.indexOf('\n')
  // `styleText` applies the style only on a terminal that supports colours.
  const { styleText } = await import('node:util')
  printOut(text.slice(0, titleEnd), (titles) => styleText('bold', titles))
  printOut(text.slice(titleEnd))
}

/** Prints a note on stderr. */
export function note(message: string): void {
  printErr(`highwater: ${message}\n`)
}

/**
 * Prints how the times in `text` were interpreted, so that the user notices a wrong time zone
 * before moving offsets or deleting records.
 */
export function noteTimes(text: string, specs: ReadonlyArray<OffsetSpec | null>): void {
  const times = specs.flatMap((spec) => (spec?.kind === 'time' ? [isoTime(spec.timestampMs)] : []))
  if (times.length > 0) note(`${text} is ${times.join(' and ')}`)
}

export function durationArgument(text: string): number {
  const durationMs = parseDuration(text)
  if (durationMs === null || durationMs === 0)
    throw new InvalidArgumentError('It must be a duration such as 500ms, 30s or 5m.')
  return durationMs
}

/** Returns a parser for integers of at least `min`. */
export function countArgument(min: number): (text: string) => number {
  return (text) => {
    const value = /^\d{1,9}$/.test(text) ? Number(text) : Number.NaN
    if (!(value >= min)) throw new InvalidArgumentError(`It must be a whole number from ${min} on.`)
    return value
  }
}

/** Partition numbers: `0,3,5-7`. */
export function partitionsArgument(text: string): readonly number[] {
  const numbers = text.split(',').flatMap((part) => {
    const match = /^(\d{1,6})(?:-(\d{1,6}))?$/.exec(part.trim())
    const first = Number(match?.[1])
    const last = Number(match?.[2] ?? match?.[1])
    if (match === null || last < first)
      throw new InvalidArgumentError('It must be partition numbers such as 0,3,5-7.')
    return Array.from({ length: last - first + 1 }, (_, index) => first + index)
  })
  return [...new Set(numbers)]
}

/** `key=value` pairs; the value may hold further equal signs. Throws UsageError. */
export function parsePairs(pairs: readonly string[]): ReadonlyArray<readonly [string, string]> {
  return pairs.map((pair) => {
    const equals = pair.indexOf('=')
    if (equals < 1) throw new UsageError(`Cannot read '${pair}': wanted key=value`)
    return [pair.slice(0, equals), pair.slice(equals + 1)] as const
  })
}
