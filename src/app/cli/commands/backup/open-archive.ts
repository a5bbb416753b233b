/**
 * The options that name an archive and a point in it, and the code that opens a reader for that
 * archive.
 */
import { pathToFileURL } from 'node:url'
import { InvalidArgumentError, Option } from 'commander'
import type { Command } from 'commander'
import { formatSize, isoTime } from '#foundation/base'
import { InputError } from '#foundation/base/text-files'
import { withProcessKeptAlive, nodeIo, nodeOpenObjectStore } from '#foundation/io'
import type { Io, ObjectStore } from '#foundation/io'
import {
  ArchiveError,
  ArchiveReader,
  beginningOf,
  findArchives,
  findLines,
  sizeOf,
  sourceIdOf,
  warningOfLines,
} from '#storage/archive'
import type { ArchiveIdentity } from '#storage/archive'
import { partitionOfLog } from '#operations/backup'
import {
  backupKeyOf,
  fromCommandLine,
  readSettings,
  s3SettingsOf,
  withProvidedValues,
} from '#app/node'
import { collect } from '../../collect.ts'
import { note, withFormat } from '../../command-kit.ts'
import type { FormatOptions } from '../../command-kit.ts'
import { UsageError } from '../../failure.ts'
import { nodeSources } from '../../node-sources.ts'
import { oneLine } from '../../output.ts'
import { parseMoment, parseRelativeTime } from '../../text/time.ts'
import { readRetriesOf } from './waiting.ts'

export interface ArchiveOptions extends FormatOptions {
  readonly from?: string
  readonly config?: string
  readonly set?: readonly string[]
  readonly archive?: string
  readonly wait?: number
}

export interface OpenArchive {
  readonly io: Io
  readonly reader: ArchiveReader
  /** The store's. It holds no secret. */
  readonly url: string
}

const TOPICS_NAMED_MAX = 3

/** Adds the options of {@link ArchiveOptions}. */
export function withArchive(command: Command): Command {
  return withFormat(command)
    .addOption(new Option('--json', 'the same as --format json').implies({ format: 'json' }))
    .option('--from <url>', 's3://bucket/prefix, file:///path or a path (default: backup.url)')
    .option(
      '-c, --config <file>',
      "a node's server.properties, which also has the store's keys; the environment is read too",
    )
    .option('--set <key=value>', 'one configuration key, as for start; may be repeated', collect)
    .option(
      '--archive <id>',
      'which archive, if the store has several; without it, they are listed',
    )
}

/** `--time`, in milliseconds. */
export function timeOption(purpose: string): Option {
  const forms =
    'ISO 8601 (UTC without a zone), milliseconds, -1h for an hour ago, today or yesterday'
  return new Option('--time <time>', `${purpose}: ${forms}`).argParser(timeArgument)
}

function timeArgument(text: string): number {
  const body = text.trim().replace(/^@/, '')
  if (body === 'now') return Date.now()
  try {
    return parseRelativeTime(body, Date.now()) ?? parseMoment(body, null)
  } catch (error) {
    if (!(error instanceof InputError)) throw error
    throw new InvalidArgumentError(`Cannot read the time: ${error.message}.`)
  }
}

/**
 * Runs `body` with the cluster's archive that the options name, and closes the store afterwards.
 *
 * @param likelyId decides if the store has several, and the options name none
 */
export async function useArchive<T>(
  options: ArchiveOptions,
  body: (archive: OpenArchive) => Promise<T>,
  likelyId?: () => Promise<string | null>,
): Promise<T> {
  const io = { ...nodeIo(), readRetries: readRetriesOf(options.wait) }
  const sources = nodeSources(options.config, fromCommandLine(options.set ?? []))
  const settings = readSettings(withProvidedValues(sources, io))
  const from = options.from ?? settings.get('backup.url')
  if (from === '') {
    throw new UsageError(
      'Cannot tell where the backup is: give --from s3://bucket/prefix or file:///path, or a --config with backup.url',
    )
  }
  const url = /^[a-z][a-z\d]+:/i.test(from) ? from : pathToFileURL(from).href
  const store = await nodeOpenObjectStore({ url, s3: s3SettingsOf(settings) })
  try {
    // The timers between retries do not keep the process alive.
    return await withProcessKeptAlive(async () => {
      const reader = await openReader(io, store, options.archive, backupKeyOf(settings), likelyId)
      const warning = await warningOfLines(io, store, reader.identity)
      if (warning !== null) note(warning)
      const clusterId = sources.findLast((source) => source.clusterId !== undefined)?.clusterId
      if (clusterId !== undefined) await warnOfOwnArchives(io, store, clusterId, reader.identity)
      return body({ io, reader, url: store.url })
    })
  } finally {
    store.close()
  }
}

/** After a second loss, the archive that served for the first is out of date. */
async function warnOfOwnArchives(
  io: Io,
  store: ObjectStore,
  clusterId: string,
  { id }: ArchiveIdentity,
): Promise<void> {
  const own = sourceIdOf(id) === clusterId ? [] : await findLines(io, store, clusterId)
  if (own.length === 0) return
  note(
    `warning: The archive ${id} is not of the cluster that CLUSTER_ID names. That has written ${own.join(', ')}`,
  )
}

async function openReader(
  io: Io,
  store: ObjectStore,
  id: string | undefined,
  key: Buffer | undefined,
  likelyId?: () => Promise<string | null>,
): Promise<ArchiveReader> {
  try {
    return await ArchiveReader.open(io, store, { id, key, kind: 'cluster' })
  } catch (error) {
    if (!(error instanceof ArchiveError)) throw error
    if (error.code === 'NO_KEY') {
      throw new ArchiveError(
        'NO_KEY',
        `${error.message}. Set backup.encryption.key as the cluster had it`,
      )
    }
    if (error.code !== 'AMBIGUOUS') throw error
  }
  const archives = (await findArchives(io, store)).filter(({ kind }) => kind === 'cluster')
  const likely = await likelyId?.()
  const [own, otherLine] = archives.filter((archive) => sourceIdOf(archive.id) === likely)
  if (own !== undefined && otherLine === undefined) return openReader(io, store, own.id, key)
  const lines: string[] = []
  for (const archive of archives.toReversed()) {
    const newest = await newestOf(io, store, archive, key)
    lines.push(`  --archive ${archive.id}`, `      ${beginningOf(archive)}`, `      ${newest}`)
  }
  throw new ArchiveError(
    'AMBIGUOUS',
    `${store.url} has ${archives.length} archives. (A cluster begins a new one when it is restored, and when its disks are lost or rolled back.) Add one of:\n${lines.join('\n')}`,
  )
}

async function newestOf(
  io: Io,
  store: ObjectStore,
  { id, isEncrypted }: ArchiveIdentity,
  key: Buffer | undefined,
): Promise<string> {
  try {
    const reader = await ArchiveReader.open(io, store, { id, key: isEncrypted ? key : undefined })
    const { point } = await reader.choose({ mayBeInexact: true })
    const { logs } = await reader.load(point.id)
    const topics = new Set([...logs.keys()].map((log) => partitionOfLog(log)?.topic ?? log))
    const names = [...topics].filter((topic) => !topic.startsWith('__')).sort()
    const more =
      names.length > TOPICS_NAMED_MAX ? ` and ${names.length - TOPICS_NAMED_MAX} more` : ''
    const held =
      names.length === 0 ? 'no topics' : names.slice(0, TOPICS_NAMED_MAX).join(', ') + more
    const size = formatSize(sizeOf([...logs.values()].flatMap(({ extents }) => extents)))
    return `newest point ${isoTime(point.timeMs)}: ${size}, ${oneLine(held)}`
  } catch (error) {
    if (!(error instanceof ArchiveError)) throw error
    if (error.code === 'NO_POINT') return 'no point'
    return error.code.endsWith('_KEY') ? 'encrypted with a key that is not set' : error.message
  }
}
