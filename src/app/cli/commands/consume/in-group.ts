/** `consume --group`: finds out which kind of group to join, and reads as its member. */
import { nullOnError } from '#client'
import type { ClusterClient } from '#client'
import { findGroup } from '#client/admin'
import type { GroupDescription, GroupKind } from '#client/admin'
import { consumeAsGroup, consumeAsMember, consumeAsQueue } from '#client/consumer'
import type { Verdict, Wait } from '#client/consumer'
import type { Isolation, OffsetRange } from '#client/offsets'
import { UsageError } from '../../failure.ts'
import { chooseKind } from '../../group-type.ts'
import type { GroupTypeOptions } from '../../group-type.ts'
import { oneLine } from '../../output.ts'
import type { RecordPrinter } from '../../record-printer.ts'
import { startQueue } from './queue-start.ts'

/** A first join takes 3 s by default (`group.initial.rebalance.delay.ms`). */
const SILENCE_MS_MAX = 6_000

export interface GroupFlags extends GroupTypeOptions {
  readonly group?: string
  readonly assignor?: string
  readonly ack?: Verdict
  readonly partitions?: readonly number[]
  readonly exit?: true
  readonly count?: number
}

interface Reading {
  readonly groupId: string
  readonly topics: readonly string[]
  readonly range: OffsetRange
  readonly isolation: Isolation
  readonly printer: RecordPrinter
  readonly signal: AbortSignal
  readonly warn: (message: string) => void
  readonly onWait: (waits: readonly Wait[]) => void
  /** False for an option that has only its default. */
  readonly isGiven: (option: 'offset' | 'isolation') => boolean
}

/** Throws UsageError for options that mean nothing without a group. */
export function checkGroupFlags({ group, groupType, assignor, ack }: GroupFlags): void {
  if (group !== undefined) return
  const flags = { '--group-type': groupType, '--assignor': assignor, '--ack': ack }
  for (const [flag, value] of Object.entries(flags)) {
    if (value !== undefined) throw new UsageError(`Cannot use ${flag} without a group: add --group`)
  }
}

export async function consumeInGroup(
  client: ClusterClient,
  reading: Reading,
  flags: GroupFlags,
): Promise<void> {
  const { groupId, topics, range, printer } = reading
  for (const topic of topics) await client.topic(topic)
  if (flags.partitions !== undefined)
    throw new UsageError('Cannot choose partitions in a group: the group gives them out')
  if (range.to !== null)
    throw new UsageError('Cannot read a range in a group: --offset says only where to begin')
  // A join waits longer for the coordinator than this look does, and reports what is wrong.
  const found = await nullOnError(findGroup(client, groupId), () => {})
  const kind = kindToJoin(found, flags)
  // Before a member fetches, and in a queue, only the group knows why nothing comes.
  const wanted =
    kind === 'share' ? 'records that no other member holds' : 'partitions and their offsets'
  const silence = client.io.clock.after(SILENCE_MS_MAX, () =>
    reading.warn(
      oneLine(`waiting for ${wanted} from group '${groupId}': see 'highwater group describe'`),
    ),
  )
  const heard =
    <A extends unknown[], R>(call: (...args: A) => R) =>
    (...args: A): R => {
      silence.cancel()
      return call(...args)
    }
  const options = {
    ...reading,
    take: heard(printer.print.bind(printer)),
    onWait: heard(reading.onWait),
    from: range.from,
    stopsAtEnd: flags.exit === true,
  }
  try {
    if (kind === 'classic') await consumeAsGroup(client, options)
    else if (kind === 'consumer')
      await consumeAsMember(client, { ...options, assignor: flags.assignor })
    else await consumeQueue(client, reading, flags, heard(printer.printAll.bind(printer)))
  } finally {
    silence.cancel()
  }
}

function kindToJoin(found: GroupDescription | null, flags: GroupFlags): GroupKind {
  // A cluster that only keeps the records of a group lets a classic member take its place.
  const isKeptOnly = found?.isServed === false && found.kind === 'consumer'
  const kind = chooseKind(isKeptOnly ? null : found, flags)
  if (kind === 'streams') {
    throw new UsageError(
      `Cannot join group '${flags.group}': it is a streams group, which is only for Kafka Streams. Choose another name`,
    )
  }
  // The coordinator refuses such a member, but only after `startQueue` has created the group.
  if (kind === 'share' && flags.group?.trim() === '')
    throw new UsageError('Cannot join a queue with a blank name: give --group another one')
  if (flags.assignor !== undefined && kind !== 'consumer')
    throw new UsageError(`Cannot use --assignor in a ${kind} group: it needs --group-type consumer`)
  if (flags.ack !== undefined && kind !== 'share')
    throw new UsageError(`Cannot use --ack in a ${kind} group: it needs --group-type share`)
  return kind
}

async function consumeQueue(
  client: ClusterClient,
  reading: Reading,
  { ack = 'accept', count, exit }: GroupFlags,
  printAll: RecordPrinter['printAll'],
): Promise<void> {
  const { groupId, topics, range, isGiven } = reading
  if (isGiven('isolation')) {
    throw new UsageError(
      `Cannot use --isolation in a queue, where it holds for all members: run 'highwater config set group ${groupId} share.isolation.level=${reading.isolation}'`,
    )
  }
  await startQueue(client, { groupId, topics, from: range.from, isChosen: isGiven('offset') })
  await consumeAsQueue(client, {
    ...reading,
    stopsAtEnd: exit === true,
    recordsMax: count,
    take: async ({ source, records }) =>
      (await printAll(source, records)) ? records.map(() => ack) : null,
  })
}
