/**
 * The endpoints for transactions: transactions that a coordinator knows, and transactions that hang
 * in a partition.
 */
import * as v from 'valibot'
import { partitionName, someOf } from '#foundation/base'
import type { TopicPartition } from '#foundation/base'
import * as txn from '#client/transactions'
import type { TransactionRow, Views } from '../contract/index.ts'
import { missingTexts } from '../core/cluster.ts'
import type { Cluster } from '../core/cluster.ts'
import {
  firstOf,
  inOrder,
  int32,
  listQuery,
  matches,
  natural,
  topicName,
} from '../core/endpoint.ts'
import type { Endpoint } from '../core/endpoint.ts'
import { ALTER_CLUSTER, needing } from './change.ts'
import type { PlannedChange } from './change.ts'

/** In these states, read_committed consumers wait for the transaction. */
const OPEN_STATES = new Set(['Ongoing', 'PrepareCommit', 'PrepareAbort', 'PrepareEpochFence'])
const NOTES_MAX = 3

export const transactions: Endpoint<Views['transactions']> = {
  query: v.object(listQuery),
  everyMs: 1_000,
  async run({ client }, { search, limit, order }) {
    const notes: string[] = []
    const onMissing = ({ message }: Error): void => void notes.push(message)
    const listed = (await txn.listTransactions(client, {}, onMissing)).filter((it) =>
      matches(it.transactionalId, search),
    )
    const open = listed.filter(({ state }) => OPEN_STATES.has(state))
    const described = await txn.describeListed(client, open, onMissing)
    const byId = new Map(described.map((it) => [it.transactionalId, it]))
    const rows = listed.map((it) => rowOf(byId.get(it.transactionalId) ?? it))
    const sinceMs = (it: TransactionRow): number => it.open?.sinceMs ?? Number.MAX_SAFE_INTEGER
    rows.sort((a, b) => sinceMs(a) - sinceMs(b))
    const sorted = inOrder(rows, order, {
      id: (it) => it.id,
      state: (it) => it.state,
      since: sinceMs,
    })
    const count = rows.filter(({ state }) => OPEN_STATES.has(state)).length
    return { ...firstOf(sorted, limit), open: count, notes }
  },
}

function rowOf(found: txn.TransactionSummary | txn.TransactionDescription): TransactionRow {
  const { transactionalId: id, state, producerId } = found
  if (!('startMs' in found) || !OPEN_STATES.has(state)) return { id, state, producerId, open: null }
  const { startMs, timeoutMs } = found
  const partitions = someOf(found.partitions.map((it) => partitionName(it)))
  return { id, state, producerId, open: { sinceMs: startMs ?? -1, timeoutMs, partitions } }
}

export const hanging: Endpoint<Views['hanging']> = {
  query: v.object({ ...listQuery, everywhere: v.boolean() }),
  everyMs: 3_000,
  async run({ cluster, client }, { search, limit, everywhere }) {
    const { partitions, notes } = await whereToLook(cluster, everywhere)
    const problems: string[] = []
    const found = await txn.findHanging(client, partitions, ({ message }) => problems.push(message))
    const rows = found.filter((it) => matches(`${it.transactionalId ?? ''} ${it.topic}`, search))
    const rest = problems.splice(NOTES_MAX).length
    if (rest > 0) problems.push(`${rest} more partitions could not be checked`)
    return { ...firstOf(rows, limit), notes: [...notes, ...problems] }
  },
}

/** A leader opens a log to answer. So unless `everywhere`, only open logs with a transaction count. */
async function whereToLook(
  cluster: Cluster,
  everywhere: boolean,
): Promise<{ partitions: TopicPartition[]; notes: string[] }> {
  const all = (await cluster.topics.recent()).flatMap(({ topic, partitions }) =>
    partitions.map(({ partition, leader }) => ({ topic, partition, leader })),
  )
  const led = all.filter(({ leader }) => leader >= 0)
  const leaderless = all.filter(({ leader }) => leader < 0).map((it) => partitionName(it))
  const notes =
    leaderless.length > 0 ? [`Not checked, without a leader: ${someOf(leaderless)}`] : []
  if (everywhere) return { partitions: led, notes }
  const { first, missing } = await cluster.readings.recent()
  const candidates = new Set(
    first.flatMap(({ replicas }) =>
      replicas.filter(({ leader }) => leader?.hasOpenTransaction).map((it) => partitionName(it)),
    ),
  )
  const partitions = led.filter((it) => candidates.has(partitionName(it)))
  return { partitions, notes: [...notes, ...missingTexts(missing)] }
}

export const abortTransaction: PlannedChange<'abortTransaction'> = {
  query: v.object({ id: v.string(), sinceMs: v.number() }),
  plan: async ({ client }, { id }) => ({
    lines: txn.abortCosts(await txn.abortable(client, id)),
    warnings: [],
  }),
  async run({ client }, { id, sinceMs }) {
    const permission = 'WRITE on the transactional id'
    const { producerId } = await needing(permission, txn.abortTransaction(client, id, sinceMs))
    return { done: `Aborted the transaction of '${id}', and fenced producer ${producerId}` }
  },
}

export const abortHanging: PlannedChange<'abortHanging'> = {
  query: v.object({ topic: topicName, partition: int32, startOffset: natural }),
  plan: async ({ client }, start) => ({
    lines: txn.hangingAbortCosts(await txn.hangingAt(client, start)),
    warnings: [],
  }),
  async run({ client }, start) {
    const { producerId } = await needing(ALTER_CLUSTER, txn.abortHanging(client, start))
    return { done: `Aborted the transaction of producer ${producerId} in ${partitionName(start)}` }
  },
}
