/**
 * `store discard` gives up messages of an outbox, and `store seek` sets the offsets at which an
 * inbox goes on reading. Each opens the store as an instance without handlers.
 */
import { Option } from 'commander'
import type { Command } from 'commander'
import { counted, isoTime, partitionName, someOf } from '#foundation/base'
import { LogError } from '#storage/log'
import type { ClusterClient } from '#client'
import { listStartAndEndOffsets, partitionsOf, resolveOffsets } from '#client/offsets'
import type { OffsetSpec } from '#client/offsets'
import { openStore } from '#libraries/embedded-log'
import type { AnyStore, Outbox } from '#libraries/embedded-log'
import { openReplicatedStore } from '#libraries/replicated-log'
import type { SeekOptions } from '#libraries/store'
import type { StoreContents } from '#libraries/store/description'
import {
  countArgument,
  examples,
  note,
  printJson,
  printText,
  tellingFailure,
  useClient,
  withCommon,
} from '../../command-kit.ts'
import type { CommonOptions } from '../../command-kit.ts'
import { confirmed, withConfirmation } from '../../confirm.ts'
import type { ConfirmOptions } from '../../confirm.ts'
import { UsageError } from '../../failure.ts'
import { oneLine } from '../../output.ts'
import { previewPermissions } from '../../preview.ts'
import { parseOffsetSpec } from '../../text/offset-spec.ts'
import { directoryOf, refuseRoot } from '../log-argument.ts'
import { readInCluster, readInDirectory, STORE_HELP } from './read.ts'

type Options = CommonOptions & ConfirmOptions
type SeekFlags = Options & Omit<SeekOptions, 'to'> & { readonly to: string }
type Outboxes = Record<string, Outbox<unknown>>

export function register(store: Command): void {
  const discardCommand = store
    .command('discard')
    .description('Give up messages of an outbox, also timed ones. Their done does not run')
    .argument('<store>', STORE_HELP)
    .argument('<outbox>', 'its name')
    .argument('<id...>', "the messages' ids, which 'store list' shows")
  withConfirmation(withCommon(discardCommand))
    .addHelpText(
      'after',
      `\nA message may be with its handler already. Stop an embedded store's program first, except for a dry run.\n${examples('highwater store discard wallet payouts 8c1f0b7e5a9d4c3e8f2a6b1d7e0c9a45 --dry-run')}`,
    )
    .action((name: string, outbox: string, ids: string[], options: Options) =>
      tellingFailure(options, () => discardIn(name, outbox, [...new Set(ids)], options)),
    )
  const seekCommand = store
    .command('seek')
    .description('Set where an inbox goes on. Records that it goes back over count again')
    .argument('<store>', 'its name on the cluster')
    .argument('<topic>', "the inbox's topic")
    .requiredOption(
      '-o, --to <offset>',
      'start, end, @time, -1h (an hour ago), with --partition a number, or none for an inbox that no program has any more',
    )
    .option('-p, --partition <number>', 'only this partition', countArgument(0))
    .addOption(
      new Option(
        '--ids <ids>',
        'required to go back: whether the messages of records that count again have the same ids, which receivers drop as repeats, or new ones, on which they act again',
      ).choices(['same', 'new']),
    )
  withConfirmation(withCommon(seekCommand))
    .addHelpText(
      'after',
      `\nIts programs may be running.\n${examples(
        'highwater store seek billing usage --to start --ids new --dry-run',
        'highwater store seek billing usage --partition 2 --to 1201',
        'highwater store seek billing usage --to none',
      )}`,
    )
    .action((name: string, topic: string, options: SeekFlags) =>
      tellingFailure(options, () =>
        useClient(options, (client) =>
          (options.to === 'none' ? drop : seek)(client, name, topic, options),
        ),
      ),
    )
}

/** Its records name the limit that the program has set, because operators read it there. */
function settingsFor(contents: StoreContents, outbox?: string) {
  const { sizeBytesMax } = contents.backlog()
  return {
    tables: [],
    outboxes: outbox === undefined ? {} : { [outbox]: {} },
    create: false,
    ...(sizeBytesMax !== null && { sizeBytesMax }),
    onEvent({ level, message }: { level: string; message: string }): void {
      if (level === 'error') note(oneLine(message))
    },
  }
}

/** Whether its topics must flush is for the store's program to say. */
function onCluster(contents: StoreContents, outbox?: string) {
  return { ...settingsFor(contents, outbox), allowUnflushed: true }
}

async function closing<Opened extends { close(): Promise<void> }, T>(
  store: Opened,
  work: (store: Opened) => Promise<T>,
): Promise<T> {
  try {
    return await work(store)
  } finally {
    await store.close()
  }
}

async function discardIn(name: string, outbox: string, ids: string[], options: Options) {
  const run = async (contents: StoreContents, open: () => Promise<AnyStore<Outboxes>>) => {
    const lines = ids.map((id) => describeMessage(contents, outbox, id))
    const question = `Discard ${counted(ids.length, 'message')}?`
    if (!(await confirmed(options, () => ({ question, lines })))) return
    const results = await closing(await open(), (store) =>
      Promise.all(ids.map((id) => store.discard(outbox, id))),
    )
    const discarded = ids.filter((_, index) => results[index])
    const gone = ids.filter((_, index) => !results[index])
    if (gone.length > 0) note(`handled or discarded meanwhile: ${someOf(gone)}`)
    if (options.format === 'json') printJson({ store: name, outbox, discarded })
    else printText(`Discarded ${counted(discarded.length, 'message')} of the outbox '${outbox}'`)
  }
  const path = directoryOf(name)
  if (path !== null) {
    if (!options.dryRun) refuseRoot(path)
    const contents = await readInDirectory(path)
    return run(contents, () => openStore<Outboxes>(path, settingsFor(contents, outbox)))
  }
  return useClient(options, async (client) => {
    const contents = await readForChange(client, name, options)
    await run(contents, () =>
      openReplicatedStore<Outboxes>(client.fork(), name, onCluster(contents, outbox)),
    )
  })
}

async function readForChange(client: ClusterClient, name: string, { dryRun }: Options) {
  const contents = await readInCluster(client, name)
  if (dryRun)
    await previewPermissions(client, `change store '${name}'`, { topics: [[name], 'WRITE'] })
  return contents
}

function describeMessage(contents: StoreContents, outbox: string, id: string): string {
  const message = contents.messageAt(outbox, id)
  if (message === undefined) {
    const reason = contents.isOutbox(outbox) ? 'none with this id waits' : 'there is no such outbox'
    const text = `Cannot discard the message ${id} of '${outbox}': ${reason}. Nothing was changed`
    throw new LogError('NOT_FOUND', oneLine(text))
  }
  const { sentAtMs, dueMs } = message
  const time =
    dueMs === undefined ? `was sent at ${isoTime(sentAtMs)}` : `is due at ${isoTime(dueMs)}`
  return `Would discard the message ${id} of the outbox '${outbox}' for good, which ${time}`
}

function targetOf(spec: OffsetSpec, options: SeekFlags): SeekOptions {
  const { partition, ids } = options
  if (spec.kind === 'start' || spec.kind === 'end') return { to: spec.kind, partition, ids }
  if (spec.kind === 'time') return { to: new Date(spec.timestampMs), partition, ids }
  if (spec.kind === 'offset' && partition !== undefined) return { to: spec.offset, partition, ids }
  throw new UsageError(
    `Cannot seek to '${options.to}': allowed are start, end, none, a time, or with --partition a number`,
  )
}

function inboxesOf(contents: StoreContents): string[] {
  return contents.backlog().waits.flatMap(({ kind, name }) => (kind === 'inbox' ? name : []))
}

function neverRead(contents: StoreContents, topic: string): LogError {
  const known = someOf(inboxesOf(contents)) || 'none'
  const message = `Cannot seek in the inbox '${topic}': the store has never read that topic. Its inboxes: ${known}`
  return new LogError('NOT_FOUND', oneLine(message))
}

async function drop(client: ClusterClient, name: string, topic: string, options: SeekFlags) {
  if (options.partition !== undefined)
    throw new UsageError("Cannot seek to 'none' with --partition: it is for all partitions")
  if (options.ids !== undefined)
    throw new UsageError("Cannot seek to 'none' with --ids: it moves nothing")
  const contents = await readForChange(client, name, options)
  if (contents.positionsIn(topic).size === 0 && !inboxesOf(contents).includes(topic))
    throw neverRead(contents, topic)
  const effect = 'until a program has it again, which goes on where it was'
  const lines = [`Would no longer show the inbox '${topic}', ${effect}`]
  if (!(await confirmed(options, () => ({ question: 'Drop the inbox?', lines })))) return
  const store = await openReplicatedStore(client.fork(), name, onCluster(contents))
  const positions = await closing(store, () => store.seek(topic, { to: 'none' }))
  if (options.format === 'json') printJson({ store: name, topic, executed: true, positions })
  else printText(`The inbox '${topic}' is no longer shown, ${effect}`)
}

async function seek(
  client: ClusterClient,
  name: string,
  topic: string,
  options: SeekFlags,
): Promise<void> {
  const spec = parseOffsetSpec(options.to, client.io.clock.wallMs())
  const target = targetOf(spec, options)
  const contents = await readForChange(client, name, options)
  const positions = contents.positionsIn(topic)
  if (positions.size === 0) throw neverRead(contents, topic)
  const { topicId: id } = await client.topic(topic)
  const found = await offsetsAt(client, topic, spec, options)
  const lines = found.flatMap(({ partition, offset }) => {
    const known = positions.get(partition)
    const move = `Would move partition ${partition} of the inbox '${topic}' to offset ${offset}`
    if (known === undefined) return move
    const [now, isSameTopic] = [known.offset, known.topicId === id]
    if (now === offset) return isSameTopic ? [] : move
    const count = counted(Math.abs(offset - now), 'record')
    if (offset < now && spec.kind !== 'end' && options.ids === undefined)
      throw new UsageError(
        `Cannot seek in the inbox '${topic}': partition ${partition} goes back from offset ${now} to ${offset}, so up to ${count} would count again. Pass --ids same if receivers should drop their messages as repeats, or --ids new if receivers should act on them again`,
      )
    const again = `count again, with ${options.ids === 'new' ? 'new' : 'the same'} message ids`
    const from = isSameTopic
      ? `, from ${now}:`
      : `. It was at ${now} in an earlier topic of this name. If this one was restored from that,`
    return `${move}${from} up to ${count} would ${offset > now ? 'be passed over' : again}`
  })
  const loss = { question: 'Move the inbox?', lines, details: { positions: found } }
  if (!(await confirmed(options, () => loss))) return
  const store = await openReplicatedStore(client.fork(), name, onCluster(contents))
  const moved = await closing(store, () => store.seek(topic, target))
  if (options.format === 'json')
    return printJson({ store: name, topic, executed: true, positions: moved })
  for (const { partition, offset } of moved)
    printText(`Partition ${partition} of the inbox '${topic}' goes on at offset ${offset}`)
}

async function offsetsAt(client: ClusterClient, topic: string, spec: OffsetSpec, flags: SeekFlags) {
  const chosen = flags.partition === undefined ? null : [flags.partition]
  const partitions = await partitionsOf(client, [topic], chosen)
  const ends = await listStartAndEndOffsets(client, partitions, 'read_committed')
  const counting = { isolation: 'read_committed', warn: note } as const
  const offsets = await resolveOffsets(client, partitions, spec, ends, counting)
  return partitions.map((it) => {
    const { start = 0, end = 0 } = ends.get(partitionName(it)) ?? {}
    const offset = offsets.get(partitionName(it)) ?? start
    if (spec.kind !== 'offset' || (offset >= start && offset <= end))
      return { partition: it.partition, offset }
    const message = `Cannot seek in the inbox '${topic}': partition ${it.partition} has the offsets ${start} to ${end}`
    throw new LogError('OUT_OF_RANGE', message)
  })
}
