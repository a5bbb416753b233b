/**
 * Stores an inbox's read positions in its topic: the initial ones, and those that `seek` asks for.
 */
import { LogError } from '#storage/log'
import { checkOptions } from '#libraries/state-machine'
import type { InboxPosition, SeekOptions } from '../contracts.ts'
import { invalid, messageOfThrown } from '../errors.ts'
import { ERRORS_TABLE } from '../format.ts'
import type { StoreContext } from '../host.ts'
import type { ServiceContext } from '../problems.ts'
import type { TopicPosition, TopicLayout, Topics } from '../topics.ts'
import type { OwnTransaction } from '../transaction.ts'
import type { Transactor } from '../transactor.ts'
import { isDate, timeOf } from '../values.ts'
import {
  droppedText,
  inboxTable,
  parsePosition,
  partitionSubject,
  positionText,
  seeksTable,
} from './format.ts'
import type { SaltedRange } from './format.ts'

type Context = Pick<ServiceContext, 'name' | 'machine' | 'transactor' | 'io' | 'nowMs'>

/** Null for a time that has yet to come: the partitions may still get records that lie before it. */
async function offsetsAt(
  { name, io, nowMs }: Context,
  topics: Topics,
  partitions: readonly number[],
  at: 'start' | 'end' | number,
): Promise<TopicPosition[] | null> {
  if (typeof at !== 'number' || at <= Math.ceil(nowMs?.() ?? io.clock.wallMs()))
    return topics.offsets(name, partitions, at)
  // A record of that time shows that this clock is behind.
  const ends = await topics.offsets(name, partitions, 'end')
  const places = await topics.offsets(name, partitions, at)
  return places.some(({ offset }, index) => offset < (ends[index]?.offset ?? 0)) ? places : null
}

/**
 * Gives each partition a position that has none. One that was added later begins at its first offset. An
 * inbox that was dropped is in use again.
 */
export async function addPositions(
  context: Context,
  topics: Topics,
  { id, partitions }: TopicLayout,
  from: 'start' | number,
): Promise<void> {
  const { name, machine, transactor } = context
  const table = inboxTable(name)
  const all = [...partitions.keys()]
  const firsts = machine.state.tables.has(table) ? [] : await offsetsAt(context, topics, all, from)
  if (firsts === null) return
  await transactor.transactOwn((own) => {
    const isNew = own.count(table) === 0
    for (const partition of all) {
      const text = own.get(table, String(partition))
      if (text !== undefined) {
        const known = parsePosition(text)
        if (known.isDropped) own.put(table, String(partition), positionText(known, known))
        continue
      }
      const place = (isNew ? firsts[partition] : undefined) ?? { offset: 0, epoch: -1 }
      own.put(table, String(partition), positionText({ topicId: id }, place))
    }
  })
}

/**
 * The positions stay. Without them, an instance that still has the inbox, or a rollback, would count every
 * record again. The topic is not asked, because it may be gone.
 */
function drop({ settings }: StoreContext, transactor: Transactor, topic: string, action: string) {
  const table = inboxTable(topic)
  if (settings.inboxes.has(topic))
    throw invalid(action, "take it out of inboxes before a seek to 'none'")
  return transactor.transactOwn((own) => {
    const rows = [...own.from(table)]
    // An inbox whose topic was never found has only an error.
    if (rows.length === 0 && own.get(ERRORS_TABLE, table) === undefined)
      throw invalid(action, `${settings.label} has never read that topic`)
    own.remove(ERRORS_TABLE, table)
    for (const [key, text] of rows) {
      own.put(table, key, droppedText(text))
      own.remove(ERRORS_TABLE, partitionSubject(topic, key))
    }
  })
}

/** A row of {@link seeksTable}. */
interface Seeks {
  /** The furthest position from which a seek has gone back. */
  readonly end: number
  readonly salts: readonly SaltedRange[]
}

/**
 * Notes a seek in one partition, and returns the salts of all seeks so far. A salt covers only records that
 * were applied before, so later records keep their ids if an older backup of the store is restored.
 *
 * @param salt null keeps the ids of each record's last run
 */
function noteSeek(
  own: OwnTransaction,
  topic: string,
  partition: number,
  offsets: { readonly from: number; readonly to: number },
  salt: string | null,
): readonly SaltedRange[] {
  const text = own.get(seeksTable(topic), String(partition))
  const known = text === undefined ? { end: 0, salts: [] } : (JSON.parse(text) as Seeks)
  const [first, end] = [offsets.to, Math.max(known.end, offsets.from)]
  if (first >= end) return known.salts
  const salts =
    salt === null
      ? known.salts
      : [...known.salts.filter((it) => it.first < first), { first, end, salt }]
  own.put(seeksTable(topic), String(partition), JSON.stringify({ end, salts } satisfies Seeks))
  return salts
}

/** Rejects with LogError. */
export async function seek(
  store: StoreContext,
  transactor: Transactor,
  topic: string,
  options: SeekOptions,
): Promise<InboxPosition[]> {
  const { machine, settings, topics } = store
  const context = { ...store, transactor, name: topic }
  const action = `seek in the inbox '${topic}'`
  const table = inboxTable(topic)
  checkOptions(action, options ?? null, { to: true, partition: true, ids: true })
  const { to, partition, ids } = options
  if (ids !== undefined && ids !== 'same' && ids !== 'new')
    throw invalid(action, `ids is ${shown(ids)}, need 'same' or 'new'`)
  if (to === 'none') {
    if (partition !== undefined) throw invalid(action, "'none' is for all partitions")
    if (ids !== undefined) throw invalid(action, "'none' moves nothing, and takes no ids")
    await drop(store, transactor, topic, action)
    return []
  }
  const isOffset = typeof to === 'number'
  if (isOffset && partition === undefined)
    throw invalid(action, 'an offset needs a partition. For a time, pass a Date')
  const isName = to === 'start' || to === 'end'
  if (!isName && !isOffset && !isDate(to)) {
    throw invalid(
      action,
      `to is ${shown(to)}, need 'start', 'end', 'none', a Date, or an offset as a number`,
    )
  }
  const at = isName ? to : isOffset ? 'start' : timeOf(to, action, 'to')
  await machine.sync()
  if (topics === undefined || !(settings.inboxes.has(topic) || machine.state.tables.has(table)))
    throw invalid(action, `${settings.label} has never read that topic`)
  const before = new Map(machine.state.tables.get(table)?.from(''))
  const find = async (cluster: Topics) => {
    const layout = await cluster.describe(topic)
    const { id, partitions } = layout
    const all = [...partitions.keys()]
    if (partition !== undefined && !all.includes(partition))
      throw invalid(action, `its partitions are 0 to ${all.length - 1}`)
    const from = settings.inboxes.get(topic)?.from
    if (partition !== undefined && from !== undefined && !machine.state.tables.has(table))
      await addPositions(context, cluster, layout, from)
    if (partition !== undefined && !machine.state.tables.has(table))
      throw invalid(action, 'it has no positions yet. Seek in all partitions first')
    const chosen = partition === undefined ? all : [partition]
    const places = await offsetsAt(context, cluster, chosen, at)
    if (places === null)
      throw invalid(action, "that time has not come yet. Seek then, or now to 'end'")
    if (isOffset) {
      const [start] = places as [TopicPosition]
      const [end] = (await cluster.offsets(topic, chosen, 'end')) as [TopicPosition]
      if (!Number.isInteger(to) || to < start.offset || to > end.offset)
        throw invalid(
          action,
          `partition ${partition} has the offsets ${start.offset} to ${end.offset}`,
        )
      places[0] = { ...end, offset: to }
    }
    return {
      id,
      found: chosen.map((it, i) => ({ partition: it, ...(places[i] as TopicPosition) })),
    }
  }
  const { id, found } = await find(await topics()).catch((error: unknown) => {
    if (error instanceof LogError) throw error
    const cause = messageOfThrown(error)
    const code = cause.includes('AUTHORIZATION_FAILED') ? 'NOT_ALLOWED' : 'UNAVAILABLE'
    throw new LogError(code, `Cannot ${action}: ${cause}`, error, false)
  })
  const salt = ids === 'new' ? Buffer.from(store.io.entropy.randomBytes(8)).toString('hex') : null
  let positions: InboxPosition[] = []
  await transactor.transactOwn((own) => {
    const moves = found.map((it) => {
      const text = own.get(table, String(it.partition))
      const known = text === undefined ? { ...it, topicId: id } : parsePosition(text)
      let place: TopicPosition = it
      if (it.offset < known.offset && to === 'end') {
        // The inbox has read on since the end was looked up. Otherwise the topic has lost its end.
        if (known.topicId === id && text !== before.get(String(it.partition))) place = known
      } else if (it.offset < known.offset && ids === undefined)
        throw invalid(
          action,
          `partition ${it.partition} goes back from offset ${known.offset} to ${it.offset}, so its records count again. Pass ids: 'same' if receivers should drop their messages as repeats, or ids: 'new' if receivers should act on them again`,
        )
      const offsets = { from: known.offset, to: place.offset }
      const salts = noteSeek(own, topic, it.partition, offsets, salt)
      const row = positionText({ topicId: id, salts }, place)
      return { partition: it.partition, offset: place.offset, row }
    })
    // An earlier topic of this name may have had more partitions.
    const stale =
      partition === undefined ? Array.from(own.from(table), ([key]) => key) : [partition]
    for (const key of stale) {
      own.remove(table, String(key))
      own.remove(ERRORS_TABLE, partitionSubject(topic, key))
    }
    for (const it of moves) own.put(table, String(it.partition), it.row)
    positions = moves.map((it) => ({ partition: it.partition, offset: it.offset }))
  })
  return positions
}

function shown(value: unknown): string {
  return typeof value === 'string' ? `'${value}'` : typeof value
}
