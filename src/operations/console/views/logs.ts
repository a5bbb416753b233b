/**
 * The views of replicated logs (`highwater/log/replicated`). These views reveal neither a log's
 * data nor the text of an error.
 */
import * as v from 'valibot'
import type { ClusterClient } from '#client'
import type { Owner } from '#client/admin'
import { describeLog, findLog, sizesOf, statusesOf } from '#libraries/replicated-log/inspect'
import type { LogStatus } from '#libraries/replicated-log/inspect'
import type { LogRow, LogViews, StoreState } from '../contract/index.ts'
import type { Cluster } from '../core/cluster.ts'
import { inOrder, listQuery, matches, topicName } from '../core/endpoint.ts'
import type { Endpoints } from '../core/endpoint.ts'
import { ownersOf } from '../core/owners.ts'
import { servicesIn } from '../core/service.ts'
import { readingsOf } from '../core/stores.ts'

/** The overview is often left open, so its cost must not grow with the number of logs. */
const CHECKED_MAX = 50
const WORST_FIRST = ['stopped', 'diverged', 'incomplete', 'unknown', 'ok', 'moved']

const BY_COLUMN = {
  log: (it: LogRow) => it.log,
  end: (it: LogRow) => it.end,
  size: (it: LogRow) => it.sizeBytes,
  lag: (it: LogRow) => it.readers && Math.max(0, ...it.readers.map(({ lag }) => lag)),
}

export const logViews: Endpoints<LogViews> = {
  // Each log takes several requests. So the list is cut by name, and sorted after that.
  logs: {
    query: v.object(listQuery),
    everyMs: 2_000,
    async run({ cluster, client }, { search, limit, order }) {
      const found = (await allLogs(cluster)).filter(({ name }) => matches(name, search))
      if (order === '-log') found.reverse()
      const rows = await rowsOf(cluster, client, found.slice(0, limit))
      rows.sort((a, b) => rankOf(a) - rankOf(b))
      return { rows: inOrder(rows, order, BY_COLUMN), total: found.length }
    },
  },
  log: {
    query: v.object({ log: topicName }),
    everyMs: 2_000,
    async run({ cluster, client }, { log }) {
      const owner = await findLog(client, log)
      const { changes: _, ...found } = await describeLog(client, owner, { from: null, count: 0 })
      const factsOf = await storeFacts(cluster, [log])
      return { ...found, ...withoutTexts(found), ...factsOf(log) }
    },
  },
  stoppedLogs: {
    query: v.object({}),
    everyMs: 2_000,
    run: ({ cluster }) => cluster.share(5_000, findStopped).get(),
  },
}

async function findStopped(client: ClusterClient, cluster: Cluster) {
  const logs = await allLogs(cluster)
  const rows = await rowsOf(cluster, client, logs.slice(0, CHECKED_MAX))
  return {
    rows: rows.filter(({ state }) => state === 'stopped'),
    stores: rows.filter(({ store }) => store !== null && needsLook(store)),
    unchecked: logs.length - rows.filter(({ state }) => state !== 'unknown').length,
  }
}

async function allLogs(cluster: Cluster): Promise<Owner[]> {
  return (await ownersOf(cluster)).filter(({ kind }) => kind === 'log')
}

function needsLook({ isFilling, waits }: StoreState): boolean {
  return isFilling || waits.some((it) => it.isOverdue || it.failsSinceMs !== null)
}

/** The worst first. */
function rankOf({ state, store, service }: LogRow): number {
  const isTroubled =
    service.offline + service.endUnknown + service.readOnly > 0 ||
    (store !== null && needsLook(store))
  return WORST_FIRST.indexOf(state) - (isTroubled ? 0.5 : 0)
}

async function rowsOf(
  cluster: Cluster,
  client: ClusterClient,
  logs: readonly Owner[],
): Promise<LogRow[]> {
  if (logs.length === 0) return []
  const [statuses, sizes, factsOf] = await Promise.all([
    statusesOf(client, logs),
    sizesOf(client, logs),
    storeFacts(
      cluster,
      logs.map(({ name }) => name),
    ),
  ])
  return statuses.map((it, index) => ({
    ...it,
    ...withoutTexts(it),
    ...factsOf(it.log),
    sizeBytes: sizes[index] ?? null,
  }))
}

async function storeFacts(cluster: Cluster, logs: readonly string[]) {
  const [readings, serviceOf] = await Promise.all([readingsOf(cluster, logs), servicesIn(cluster)])
  return (log: string): Pick<LogRow, 'service' | 'isStore' | 'store' | 'unread'> => {
    const { status = null, failure = null } = readings.get(log) ?? {}
    const waits = status?.waits.map(({ kind, name, count, sinceMs, isOverdue, error }) => {
      return { kind, name, count, sinceMs, isOverdue, failsSinceMs: error?.sinceMs ?? null }
    })
    return {
      service: serviceOf([log, `${log}.meta`]),
      isStore: readings.has(log) && failure === null ? status !== null : null,
      store: status && { ...status, waits: waits ?? [] },
      unread: failure,
    }
  }
}

function withoutTexts({ stop, snapshotFailure }: LogStatus) {
  return { stop: withoutText(stop), snapshotFailure: withoutText(snapshotFailure) }
}

function withoutText(stop: LogStatus['stop']): LogRow['stop'] {
  return stop && { offset: stop.offset, code: stop.code, atMs: stop.atMs }
}
